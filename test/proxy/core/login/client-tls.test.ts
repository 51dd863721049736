import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteWriter, concatBytes } from '../../../../base/bytes.ts';
import { wireHeaderBytes } from '../../../../mysql-bridge/formats/protocol/constants.ts';
import { writeHandshakeResponse } from '../../../../mysql-bridge/formats/protocol/handshake.ts';
import { encodePacket } from '../../../../mysql-bridge/formats/protocol/packet-writer.ts';
import {
  readCertificatePreamble,
  withCertificatePreamble,
} from '../../../../proxy/core/login/client-tls.ts';
import { readAnswer } from '../../../../proxy/core/login/login.ts';
import { anyBytes } from '../../../support/any-bytes.ts';
import { mustReach } from '../../../support/must-reach.ts';

const certificate = { issuer: Uint8Array.of(1, 2), subject: new Uint8Array(300).fill(3) };
const said = Uint8Array.of(9);
const answer = encodePacket(said, 1);

test('a preamble precedes the handshake response only if the client has a certificate', () => {
  const both = withCertificatePreamble({ certificate }, said, 1);
  const preamble = both.subarray(0, both.length - answer.length);
  expect(concatBytes([preamble, answer])).toEqual(both);
  expect(readCertificatePreamble(preamble.subarray(wireHeaderBytes))).toEqual(certificate);
  expect(withCertificatePreamble({ certificate: null }, said, 1)).toEqual(answer);
  expect(readCertificatePreamble(preamble.subarray(wireHeaderBytes, 20))).toBeNull();
});

test('a client cannot forge a certificate preamble with any handshake response', async () => {
  const flags = fc.oneof(fc.constant(0xffff_ffff), fc.nat(0xffff_ffff));
  // The fields after the capabilities. Their zeros read as the two empty names of a preamble.
  const fields = writeHandshakeResponse({
    capabilities: 0xffff_ffff,
    packetBytesMax: 1 << 24,
    characterSet: 45,
    user: 'app',
    authResponse: said,
    database: 'shop',
    authPlugin: 'caching_sha2_password',
    attributes: [],
  }).subarray(4);
  const rests = anyBytes(fc.constant(fields), 200);
  const reach = mustReach({ forged: 50 });
  await fc.assert(
    fc.property(flags, rests, fc.boolean(), (first, rest, tells) => {
      const payload = new ByteWriter().u32(first).bytes(rest).finish();
      const read = readAnswer(payload, tells);
      if (read.kind !== 'answered') return;
      expect(readCertificatePreamble(read.payload)).toBeNull();
      if (readCertificatePreamble(payload) !== null) reach('forged');
    }),
    { numRuns: 1000 },
  );
});
