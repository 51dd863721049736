import { addressText } from '../../base/host.ts';
import type { ClientTls } from '../core/login/client-tls.ts';
import type { ClientOrigin } from '../core/login/proxy-header.ts';
import type { PortName } from '../options.ts';
import type { SessionSocket } from './session-socket.ts';

/** Who has connected. */
export interface SessionClient {
  /** Null: another node has forwarded it, and does not say. */
  readonly origin: ClientOrigin | null;
  /** Asked once it has answered the greeting. */
  readonly tls: () => ClientTls | null;
}

/** A new connection. */
export interface Arrival extends Pick<SessionClient, 'origin'> {
  readonly socket: SessionSocket;
  readonly port: PortName;
  /** It is another node, which expects the frames of `link-frames.ts`. */
  readonly readsFrames?: boolean;
  /** Only for a client beyond `sessionsMax`: see `SessionMachineOptions`. */
  readonly hasRoomFor?: (user: string) => boolean;
}

/** Address and port of the client, or of the node that does not say for whom it speaks. */
export function peerOf({ origin, socket }: Arrival): string {
  const address = origin?.address ?? socket.remoteAddress ?? '';
  return addressText(address, origin?.port ?? socket.remotePort ?? 0);
}
