import { addressText } from '../../base/host.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import type { ClientOrigin } from '../core/login/proxy-header.ts';
import type { PortName } from '../options.ts';
import type { SessionSocket } from './session-socket.ts';

/** The identity of a session's client. */
export interface SessionClient {
  readonly origin: ClientOrigin;
  /** The client's TLS identity. It is read after the handshake response. */
  readonly tls: () => ClientTls | null;
}

/** A new connection. */
export interface Arrival extends Pick<SessionClient, 'origin'> {
  readonly socket: SessionSocket;
  readonly port: PortName;
  /** The peer is another node, which expects the frames of `link-frames.ts`. */
  readonly readsFrames?: boolean;
  /** Only for a client beyond `sessionsMax`: see `SessionMachineOptions`. */
  readonly hasCapacityFor?: (user: string) => boolean;
}

/** The address and port of the client. */
export function peerOf({ origin }: Arrival): string {
  return addressText(origin.address, origin.port);
}
