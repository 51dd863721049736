import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readSecret } from '../../node/config/secret-files.ts';
import { derivePassword } from '../../node/identity/secrets.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import {
  digests,
  insertBlobs,
  insertMany,
  killInTheMiddle,
  type LargeReport,
  largeDatabase,
  largeTable,
  largeViolations,
  prepareLarge,
  runLarge,
  whileUnderWay,
} from '../support/large-transactions.ts';
import { requestMemberChange } from '../support/request-member-change.ts';

// A large transaction must not be lost, be partly visible, cause an election, or need unbounded
// memory (G9, H29). The memory of each node process is sampled meanwhile. These tests may get no
// CPU time for longer than the default election timeout, so only `test/load/large.ts` uses that
// timeout.

const mebibyte = 1024 * 1024;
/** The limit on a node process's memory growth, for a transaction of any size. */
const growthMiBMax = 256;

let cluster: BinraftCluster;
const reports: LargeReport[] = [];

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('large-transactions'),
    isPatient: true,
  });
  await prepareLarge(cluster);
});

afterAll(async () => {
  process.stdout.write(`\n${largeTable(reports)}\n`);
  await cluster?.[Symbol.asyncDispose]();
});

test('a transaction of 256 MiB in rows of 64 MiB reaches every node whole', async () => {
  const report = await runLarge(cluster, '4 rows of 64 MiB', (session) =>
    session.query(insertBlobs('blobs', 4, 64)),
  );
  reports.push(report);

  const found = await digests(cluster, 'blobs');
  expect(found[0]).toMatchObject({ rows: 4, bytes: 256 * mebibyte });
  expect(new Set(found.map((digest) => digest.checksum)).size).toBe(1);
  expect(largeViolations(report, growthMiBMax)).toEqual([]);
});

test('a transaction of a million rows reaches every node whole', async () => {
  const report = await runLarge(cluster, '1,000,000 rows', (session) =>
    session.query(insertMany(1_000_000)),
  );
  reports.push(report);

  const found = await digests(cluster, 'many');
  expect(found[0]).toMatchObject({ rows: 1_000_000 });
  expect(new Set(found.map((digest) => digest.checksum)).size).toBe(1);
  expect(largeViolations(report, growthMiBMax)).toEqual([]);
});

test('a row of 40 MiB given to a prepared statement reaches every node', async () => {
  const value = Buffer.alloc(40 * mebibyte, 'binraft ');
  const report = await runLarge(cluster, '1 row of 40 MiB, prepared', (session) =>
    session.execute(`INSERT INTO ${largeDatabase}.long_rows (value) VALUES (?)`, [value]),
  );
  reports.push(report);

  const found = await digests(cluster, 'long_rows');
  expect(found[0]).toMatchObject({ rows: 1, bytes: value.length });
  expect(new Set(found.map((digest) => digest.checksum)).size).toBe(1);
  expect(largeViolations(report, growthMiBMax)).toEqual([]);
});

test('a transaction in flight during a membership change commits under the same leader (G3, G9)', async () => {
  const before = await cluster.leader();
  const node = cluster.nodes.find(({ id }) => id !== before.node)?.id ?? '';
  const password = derivePassword(readSecret(join(cluster.directory, 'cluster.secret')), 'admin');
  const admin = { host: '127.0.0.1', port: before.ports.admin, password };
  const outcomes: string[] = [];
  let transactions = 0;

  for (const kind of ['remove', 'add'] as const) {
    let outcome: string | null = null;
    while (outcome === null) {
      transactions += 1;
      outcome = await whileUnderWay(cluster, insertBlobs('beside_change', 2, 64), async () => {
        outcomes.push((await requestMemberChange(admin, { kind, node })).outcome);
      });
    }
    outcomes.push(outcome);
  }

  const found = await digests(cluster, 'beside_change');
  expect(found.map(({ rows }) => rows)).toEqual(cluster.nodes.map(() => 2 * transactions));
  expect(new Set(found.map((digest) => digest.checksum)).size).toBe(1);
  expect(outcomes).toEqual(['changed', 'acked', 'changed', 'acked']);
  expect((await cluster.leader()).raft.term).toBe(before.raft.term);
});

test('a transaction of 256 MiB whose leader is killed in the middle is nowhere, or everywhere whole (G3, G4, G9)', async () => {
  const { outcome, rowsBefore } = await killInTheMiddle(cluster, insertBlobs('killed', 4, 64));

  const found = await digests(cluster, 'killed');
  expect(found[1]).toEqual(found[0]);
  expect(found[2]).toEqual(found[0]);
  const rows = found[0]?.rows ?? 0;
  expect(rows - rowsBefore).toBeOneOf(outcome === 'acked' ? [4] : [0, 4]);
  expect(found[0]?.bytes).toBe(rows * 64 * mebibyte);
});
