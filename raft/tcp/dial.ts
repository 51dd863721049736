import { connect as connectPlain, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { lookupHost } from '../../base/host-resolver.ts';
import type { NodeId } from '../core/types.ts';
import type { Channel, LinkSecurity } from './link-security.ts';

export interface DialOptions {
  readonly host: string;
  readonly port: number;
  readonly to: NodeId;
  /** Null: without TLS. */
  readonly security: LinkSecurity | null;
}

/** Connects to a node. `onReady` is called when it is connected and, with TLS, authenticated. */
export function dial(options: DialOptions, onReady: (channel: Channel['kind']) => void): Socket {
  const { host, port, to, security } = options;
  const target = { host, port, lookup: lookupHost, noDelay: true };
  return security === null
    ? connectPlain(target, () => onReady('plain'))
    : connectTls({ ...target, ...security.dialOptions(to) }, () => onReady('tls'));
}
