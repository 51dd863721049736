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

/** A connection to another node. `onReady`: it may be spoken to, and over TLS it is that node. */
export function dial(options: DialOptions, onReady: (channel: Channel['kind']) => void): Socket {
  const { host, port, to, security } = options;
  const place = { host, port, lookup: lookupHost, noDelay: true };
  return security === null
    ? connectPlain(place, () => onReady('plain'))
    : connectTls({ ...place, ...security.dialOptions(to) }, () => onReady('tls'));
}
