import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  readAuthMoreData,
  readAuthSwitchRequest,
} from '../../../../mysql-bridge/formats/protocol/auth-packets.ts';
import { readColumnDefinition } from '../../../../mysql-bridge/formats/protocol/column-definition.ts';
import { readCommand } from '../../../../mysql-bridge/formats/protocol/commands.ts';
import { Capability } from '../../../../mysql-bridge/formats/protocol/constants.ts';
import { readResultSetEnd } from '../../../../mysql-bridge/formats/protocol/eof-packet.ts';
import { readErr } from '../../../../mysql-bridge/formats/protocol/err-packet.ts';
import {
  filterGreetingCapabilities,
  filterResponseCapabilities,
  readGreeting,
  readGreetingAnswer,
} from '../../../../mysql-bridge/formats/protocol/handshake.ts';
import { readOk } from '../../../../mysql-bridge/formats/protocol/ok-packet.ts';
import {
  QueryAnswerReader,
  readTextRow,
} from '../../../../mysql-bridge/formats/protocol/result-set.ts';
import { anyBytes } from '../../../support/any-bytes.ts';
import { anyShare } from '../../../support/any-share.ts';
import { mustReach } from '../../../support/must-reach.ts';
import { capturedNames, capturedPayloads } from './captured.ts';

// Goal: no input makes a decoder fail in another way than by its one error (HAZARDS S1). Method:
// captured packets of every kind, cut and with flipped bits, and bytes at random, through every
// decoder.

const modern =
  Capability.deprecateEof |
  Capability.sessionTrack |
  Capability.queryAttributes |
  Capability.pluginAuth;
const classic = Capability.pluginAuth;

const decoders: readonly [string, (payload: Uint8Array) => unknown][] = [
  ['auth switch request', readAuthSwitchRequest],
  ['auth more data', readAuthMoreData],
  ['column definition', readColumnDefinition],
  ['command', (payload) => readCommand(payload, modern)],
  ['command without attributes', (payload) => readCommand(payload, classic)],
  ['end of a result set', (payload) => readResultSetEnd(payload, modern)],
  ['classic end of a result set', (payload) => readResultSetEnd(payload, classic)],
  ['ERR', readErr],
  ['greeting', readGreeting],
  ['filtered greeting', (payload) => filterGreetingCapabilities(payload, classic)],
  ['handshake response', readGreetingAnswer],
  ['filtered handshake response', (payload) => filterResponseCapabilities(payload, modern)],
  ['OK', (payload) => readOk(payload, modern)],
  ['OK without session changes', (payload) => readOk(payload, classic)],
  ['row', (payload) => readTextRow(payload, 3)],
  ['answer', (payload) => new QueryAnswerReader({ capabilities: modern, rowsMax: 2 }).add(payload)],
];

/** 'a', NULL and 'bc': no captured row has three values. */
const row = Uint8Array.of(1, 0x61, 0xfb, 2, 0x62, 0x63);
const samples = [...capturedNames.flatMap(capturedPayloads), row];
const damaged = (originals: readonly Uint8Array[]): fc.Arbitrary<Uint8Array> =>
  fc
    .record({
      sample: fc.constantFrom(...originals),
      length: anyShare,
      flips: fc.array(fc.nat(), { maxLength: 4 }),
    })
    .map(({ sample, length, flips }) => {
      const bytes = new Uint8Array(sample).subarray(0, Math.ceil(length * sample.length));
      for (const flip of flips) {
        const at = (flip >>> 3) % Math.max(bytes.length, 1);
        if (bytes.length > 0) bytes[at] = (bytes[at] ?? 0) ^ (1 << (flip & 7));
      }
      return bytes;
    });

test.each(decoders)('%s: damaged input is read or refused as malformed', async (_, decode) => {
  const outcomeOf = (payload: Uint8Array): 'read' | 'refused' => {
    try {
      decode(payload);
      return 'read';
    } catch (thrown) {
      expect(thrown).toMatchObject({ code: 'MYSQL_PACKET_MALFORMED' });
      return 'refused';
    }
  };
  const own = samples.filter((sample) => outcomeOf(sample) === 'read');
  const input = fc.oneof(damaged(samples), damaged(own), anyBytes(fc.constantFrom(...own), 100));
  const reach = mustReach({ read: 20, refused: 10 });
  await fc.assert(
    fc.property(input, (payload) => reach(outcomeOf(payload))),
    { numRuns: 600 },
  );
});
