import { expect, test } from 'vitest';
import { concatBytes, fromUtf8, utf8 } from '../../../../base/bytes.ts';
import { sha256 } from '../../../../base/sha256.ts';
import {
  fastAuthProof,
  maskClearPassword,
} from '../../../../mysql-bridge/formats/protocol/auth/caching-sha2-password.ts';
import { writeAuthSwitchRequest } from '../../../../mysql-bridge/formats/protocol/auth-packets.ts';
import { writeErr } from '../../../../mysql-bridge/formats/protocol/err-packet.ts';
import { writeHandshakeResponse } from '../../../../mysql-bridge/formats/protocol/handshake.ts';
import { encodePacket } from '../../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { KnownPassword } from '../../../../proxy/core/login/known-password.ts';
import { modern } from '../wire.ts';

const nonce = new Uint8Array(20).fill(7);
const fullAuthentication = Uint8Array.of(1, 4);
const ok = Uint8Array.of(0, 0);
const error = writeErr({ number: 3118, sqlState: 'HY000', message: 'locked' });

function knowing(password: string): KnownPassword {
  return new KnownPassword({
    ...{ password, nonce, packetBytesMax: 1000, sha256 },
    seal: (key, masked) => concatBytes([utf8(`${key}:`), masked]),
  });
}

function response(password: string, authPlugin = 'caching_sha2_password'): Uint8Array {
  const payload = writeHandshakeResponse({
    ...{ capabilities: modern, packetBytesMax: 1 << 24, characterSet: 45, user: 'app' },
    ...{ authResponse: fastAuthProof(password, nonce, sha256), database: null, authPlugin },
    attributes: [],
  });
  return encodePacket(payload, 1);
}

/** Returns the destination, sequence number and content of each resulting packet. */
function receive(known: KnownPassword, payload: Uint8Array, sequence: number): readonly unknown[] {
  return known.fromServer(encodePacket(payload, sequence)).map((effect) => {
    if (effect.kind === 'abort') return effect.kind;
    return [effect.kind, effect.bytes[3], effect.bytes.subarray(4)];
  });
}

test('a client that knows the password is not asked for it', () => {
  const known = knowing('secret');
  known.fromSession(response('secret'));
  expect(receive(known, fullAuthentication, 2)).toEqual([['to-server', 3, Uint8Array.of(2)]]);
  const [[to, number, sealed]] = receive(known, utf8('\u0001PEM'), 4) as [
    [string, number, Uint8Array],
  ];
  expect([to, number, fromUtf8(sealed.subarray(0, 4))]).toEqual(['to-server', 5, 'PEM:']);
  expect(fromUtf8(maskClearPassword(sealed.subarray(4), nonce))).toBe('secret\0');
  expect(receive(known, ok, 6)).toEqual([
    ['to-session', 2, Uint8Array.of(1, 3)],
    ['to-session', 3, ok],
  ]);
  expect(known.isOver).toBe(true);
});

test.each([
  ['another password', 'wrong', 'caching_sha2_password'],
  ['no password', '', 'caching_sha2_password'],
  ['a proof for another plug-in', 'secret', 'mysql_native_password'],
])('a client with %s is asked by the server itself', (_what, password, plugin) => {
  const known = knowing('secret');
  known.fromSession(response(password, plugin));
  expect(receive(known, fullAuthentication, 2)).toEqual([['to-session', 2, fullAuthentication]]);
  expect(known.isOver).toBe(true);
});

test('a scramble after an authentication switch counts, however it is split into chunks', () => {
  const known = knowing('secret');
  known.fromSession(response('', 'mysql_native_password'));
  const second = new Uint8Array(20).fill(9);
  const initialBytes = concatBytes([second, Uint8Array.of(0)]);
  const request = writeAuthSwitchRequest({ plugin: 'caching_sha2_password', initialBytes });
  expect(receive(known, request, 2)).toEqual([['to-session', 2, request]]);
  const proof = encodePacket(fastAuthProof('secret', second, sha256), 3);
  known.fromSession(proof.subarray(0, 9));
  known.fromSession(proof.subarray(9));
  expect(receive(known, fullAuthentication, 4)).toEqual([['to-server', 5, Uint8Array.of(2)]]);
});

test("the server's refusal gets the sequence number that the client expects", () => {
  const known = knowing('secret');
  known.fromSession(response('secret'));
  receive(known, fullAuthentication, 2);
  receive(known, utf8('\u0001PEM'), 4);
  expect(receive(known, error, 6)).toEqual([['to-session', 2, error]]);
  expect(known.isOver).toBe(true);
});

test('the node does not intervene if the server has the password cached', () => {
  const known = knowing('secret');
  known.fromSession(response('secret'));
  expect(receive(known, Uint8Array.of(1, 3), 2)).toEqual([['to-session', 2, Uint8Array.of(1, 3)]]);
  expect(known.isOver).toBe(true);
});
