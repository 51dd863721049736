import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { binlogFileHead } from '../../../cli/recover/binlog-file-head.ts';
import { runSalvage } from '../../../cli/recover/salvage.ts';
import { openLevelLogStore } from '../../../log-store/level-log-store.ts';
import {
  decodeEntryPayload,
  encodeEntryPayload,
} from '../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { claimDataDirectory } from '../../../node/directory/data-directory.ts';
import { EntryKind } from '../../../raft/core/entry.ts';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';
import { gtidOf, serverA, serverB } from '../../mysql-bridge/replication/ledger/log-arbitrary.ts';
import { statementPayload } from '../../node/backup/statement-payload.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const clock = new FakeClock();
let directory: string;

function whole(number: number): Uint8Array {
  return statementPayload(gtidOf(number), number, `DROP TABLE t${number}`);
}

function fragments(number: number): readonly [Uint8Array, Uint8Array] {
  const { events, ...header } = decodeEntryPayload(whole(number));
  return [
    encodeEntryPayload({ ...header, isFinal: false, events: events.subarray(0, -9) }),
    encodeEntryPayload({ ...header, fragment: 1, events: events.subarray(-9) }),
  ];
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'binraft-salvage-'));
  claimDataDirectory(join(directory, 'data'), { clusterId: 'old', node: 'n1' });
  await using store = await openLevelLogStore({
    directory: join(directory, 'data', 'log'),
    clusterId: 'old',
    nodeId: nodeId('n1'),
    logger: silentLogger,
  });
  const entries = [whole(1), whole(2), ...fragments(3), fragments(4)[0]].map((payload, at) => ({
    term: term(1),
    index: logIndex(at + 1),
    kind: EntryKind.data,
    payload,
  }));
  await store.write({
    hardState: { term: term(1), votedFor: null },
    truncateFrom: null,
    snapshot: null,
    entries,
  });
});

afterAll(() => rmSync(directory, { recursive: true }));

async function salvage(except: string, file: string): Promise<string> {
  const lines: string[] = [];
  const terminal = {
    hasColours: false,
    line: (text: string) => lines.push(text),
    progress: () => undefined,
  };
  const options = {
    directory: join(directory, 'data'),
    except: GtidSet.parse(except),
    into: join(directory, file),
  };
  await runSalvage(options, { terminal, clock });
  return lines.join('\n');
}

test('the file has the complete transactions that the new cluster lacks, and no others', async () => {
  const output = await salvage(`${serverA}:1,${serverB}:1-9`, 'lost');

  const events = [2, 3].map((number) => decodeEntryPayload(whole(number)).events);
  const expected = Buffer.concat([binlogFileHead(null, clock.wallMs()), ...events]);
  expect(readFileSync(join(directory, 'lost'))).toEqual(expected);
  expect(output).toMatch(/DROP TABLE t2.*DROP TABLE t3.*Saved 2 transactions/s);
});

test('no file is written if the new cluster lacks nothing', async () => {
  expect(await salvage(`${serverA}:1-3`, 'none')).toContain('No file was written');
  expect(existsSync(join(directory, 'none'))).toBe(false);
});

test('the GTID set of another cluster, an existing file and a missing directory are refused', async () => {
  writeFileSync(join(directory, 'taken'), '');

  await expect(salvage(`${serverB}:1`, 'other')).rejects.toThrow('no transaction in common');
  await expect(salvage(`${serverA}:1`, 'taken')).rejects.toThrow('exists');
  await expect(salvage(`${serverA}:1`, 'no/file')).rejects.toThrow('could not be written');
});
