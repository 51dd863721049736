import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteWriter, concatBytes } from '../../../../base/bytes.ts';
import { wireHeaderBytes } from '../../../../mysql-bridge/protocol/constants.ts';
import { encodePacket } from '../../../../mysql-bridge/protocol/packet-writer.ts';
import { readCertificateNote, withNote } from '../../../../proxy/core/login/client-tls.ts';
import { readAnswer } from '../../../../proxy/core/login/login.ts';

const certificate = { issuer: Uint8Array.of(1, 2), subject: new Uint8Array(300).fill(3) };
const said = Uint8Array.of(9);
const answer = encodePacket(said, 1);

test('the names in a certificate go ahead of the answer, and without one nothing does', () => {
  const both = withNote({ certificate }, said, 1);
  const note = both.subarray(0, both.length - answer.length);
  expect(concatBytes([note, answer])).toEqual(both);
  expect(readCertificateNote(note.subarray(wireHeaderBytes))).toEqual(certificate);
  expect(withNote({ certificate: null }, said, 1)).toEqual(answer);
  expect(readCertificateNote(note.subarray(wireHeaderBytes, 20))).toBeNull();
});

test('no client writes a note, whatever it answers to the greeting', () => {
  const flags = fc.oneof(fc.constant(0xffff_ffff), fc.nat(0xffff_ffff));
  fc.assert(
    fc.property(flags, fc.uint8Array({ maxLength: 200 }), fc.boolean(), (first, rest, tells) => {
      const payload = new ByteWriter().u32(first).bytes(rest).finish();
      const read = readAnswer(payload, tells);
      if (read.kind === 'answered') expect(readCertificateNote(read.payload)).toBeNull();
    }),
  );
});
