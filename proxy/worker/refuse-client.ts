import { encodeClientError } from '../mysql-errors.ts';
import type { SessionSocket } from './session-socket.ts';

/** The packet that tells a client, in place of the greeting, that the port is full. */
export const portFullError: Uint8Array = encodeClientError({
  code: 'PROXY_TOO_MANY_SESSIONS',
  sequence: 0,
  isFirst: true,
});

export function refuseClient(client: SessionSocket): void {
  client.on('error', () => client.destroy());
  client.end(portFullError);
  // A client that does not hang up is not waited for, whether it is silent or keeps sending.
  client.setTimeout(1_000, () => client.destroy());
  client.on('data', () => client.destroySoon());
  client.on('end', () => client.destroySoon());
  client.resume();
}
