import { NodeProxy, type ProxyPlatform } from './node-proxy.ts';
import type { ProxyOptions } from './options.ts';

export { NodeProxy } from './node-proxy.ts';
export {
  defaultProxyLimits,
  type PortName,
  type ProxyLimits,
  type ProxyOptions,
  type ReadMode,
} from './options.ts';
export type {
  AccountStatus,
  BlockingSession,
  HoldOutcome,
  ListedSession,
  MoveCounts,
  Proxy,
  ProxyCounts,
  ProxyHost,
  ProxyTarget,
  ProxyView,
  SessionList,
} from './proxy-api.ts';

/** The proxy of a node; nothing listens before `open`. */
export function createProxy(options: ProxyOptions, platform?: ProxyPlatform): NodeProxy {
  return new NodeProxy(options, platform);
}
