import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { namesOf } from '../../base/certificate-names.ts';
import { plainAddress } from '../../base/ip-address.ts';
import type { ConsumerCaller } from './consumer-access.ts';

export type ConnectionFacts = Pick<ConsumerCaller, 'origin' | 'tls'>;

/** What the host and the REQUIRE clause of an account are compared with. */
export function connectionFacts(socket: Socket): ConnectionFacts {
  const origin = {
    address: plainAddress(socket.remoteAddress ?? ''),
    port: socket.remotePort ?? 0,
  };
  if (!(socket instanceof TLSSocket)) return { origin, tls: null };
  const shown = socket.authorized ? socket.getPeerX509Certificate() : undefined;
  return { origin, tls: { certificate: shown === undefined ? null : namesOf(shown.raw) } };
}
