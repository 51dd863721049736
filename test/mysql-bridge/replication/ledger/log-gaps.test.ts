import { expect, test } from 'vitest';
import { encodeEntryPayload } from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { formatGtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { encodeServerUuid } from '../../../../mysql-bridge/formats/binlog/server-uuid.ts';
import {
  buildTransaction,
  type TransactionContent,
} from '../../../simulation/mysql/event-bytes.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { ledgerOf } from '../source/dump-fixtures.ts';
import { serverA as a, serverB as b, buildLog, type PayloadMaker } from './log-arbitrary.ts';

const statement: TransactionContent = {
  edits: [],
  schemaChange: { kind: 'drop-table', table: 't', ifExists: true },
};
const rows: TransactionContent = {
  edits: [{ table: 't', key: 'k', before: null, after: 'v' }],
  schemaChange: null,
};

/** Even numbers change rows, and odd numbers are statements. */
const payloadOf: PayloadMaker = (gtid, { fragment, fragments }) => {
  const bytes = buildTransaction(gtid.number % 2n === 0n ? rows : statement, {
    serverId: 1,
    timestampSeconds: 1,
    serverUuid: encodeServerUuid(gtid.serverUuid),
    number: Number(gtid.number),
    lastCommitted: 0,
    sequenceNumber: 1,
    xid: 1,
    offset: 200,
  });
  const size = Math.ceil(bytes.length / fragments);
  return encodeEntryPayload({
    gtid,
    fragment,
    isFinal: fragment === fragments - 1,
    transactionBytes: BigInt(bytes.length),
    events: bytes.slice(fragment * size, (fragment + 1) * size),
  });
};

// The log is a:1-5, then b:1-2. The server is a.
test.each([
  ['nothing is executed', '', '', null],
  ['only the end is missing', `${a}:1-2`, '', null],
  ['statements before the newest transaction, and none after it', `${a}:2:4`, `${a}:1:3`, null],
  ['a statement before transactions of a later primary', `${a}:1-4,${b}:1`, `${a}:5`, null],
  ['rows', `${a}:1-3:5`, '', `${a}:4`],
  ['a statement of another server', `${a}:1-5,${b}:2`, '', `${b}:1`],
  ['everything before a reset', `${b}:2`, `${a}:1`, `${a}:2`],
])('gaps of a server: %s (H37)', async (_, executed, unrecorded, unexplained) => {
  expect(await gapsOf(executed, a)).toEqual({ unrecorded, unexplained });
});

test('a copy of a primary may lack the statements of any server, and no rows', async () => {
  expect(await gapsOf(`${a}:2:4,${b}:2`, null)).toEqual({
    unrecorded: `${a}:1:3:5,\n${b}:1`,
    unexplained: null,
  });
  expect(await gapsOf(`${a}:1:3`, null)).toMatchObject({ unexplained: `${a}:2` });
});

async function gapsOf(
  executed: string,
  writer: string | null,
): Promise<{ readonly unrecorded: string; readonly unexplained: string | null }> {
  const steps = [a, a, a, a, a, b, b].map(
    (server, position) =>
      ({ kind: 'transaction', server, fragments: position < 2 ? 1 : 4 }) as const,
  );
  const raft = new ArrayRaft(buildLog(steps, payloadOf).entries);
  raft.change({ commitIndex: raft.status.lastIndex });
  const ledger = await ledgerOf(raft);
  await ledger.caughtUpTo(raft.status.commitIndex);
  const { unrecorded, unexplained } = await ledger.gapsIn(GtidSet.parse(executed), writer);
  await ledger.close();
  return { unrecorded: unrecorded.toString(), unexplained: unexplained && formatGtid(unexplained) };
}
