import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { ImportTarget } from '../../cli/import/cluster-connection.ts';
import type { Follower } from '../../cli/import/follow/follower.ts';
import { startRelay } from '../integration/cutting-relay.ts';
import { inEmptySchema } from '../integration/fed-pair.ts';
import { appliedCases, appliedSince8 } from '../integration/followed-cases.ts';
import { database } from '../oracle/statement.ts';
import { casesBySubject } from '../replay/cases.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import {
  beginFollowing,
  followSession,
  openFollower,
  rowsOf,
  runAt,
} from '../support/followed-source.ts';
import { connectRoot } from '../support/root-connection.ts';
import { sourcePassword, startSource } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import { tableContents } from '../support/table-contents.ts';

// The sessions that MySQL's own replicas fail to reproduce run at a followed source. The primary
// applies them from the source's binlog, and the replicas from what the primary logs for them.

let cluster: BinraftCluster;
let target: ImportTarget;
let source: StockMySql;
let follower: Follower;

beforeAll(async () => {
  // Only a first start loads the names of time zones.
  cluster = await BinraftCluster.start({
    basePort: basePortOf('import-replay'),
    isPatient: true,
    isFirstStart: true,
  });
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const port = (await cluster.leader()).ports.readWrite;
  target = { host: '127.0.0.1', port, user: 'administrator', password, authority: null };
});
afterAll(() => cluster?.[Symbol.asyncDispose]());

const options = ['--secure-file-priv=', '--gtid-mode=OFF', '--enforce-gtid-consistency=OFF'];

/** From 9.6 on, a source logs the rows that its foreign keys change. */
async function startSameVersion(): Promise<StockMySql> {
  vi.stubEnv('TZ', 'America/New_York');
  const server = await StockMySql.start({ options });
  vi.unstubAllEnvs();
  await runAt(
    server,
    `CREATE USER managed IDENTIFIED BY '${sourcePassword}'`,
    'GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO managed',
  );
  return server;
}

async function expectEqualNodes(): Promise<void> {
  const atSource = await source.connect();
  const expected = await tableContents(atSource, [database]);
  atSource.destroy();
  await cluster.settled();
  for (const node of cluster.nodes) {
    await using root = await connectRoot(node);
    expect(await tableContents(root, [database]), node.id).toEqual(expected);
    for (const table of Object.keys(expected))
      expect(await rowsOf(root, `CHECK TABLE ${root.escapeId(table)}`), node.id).toMatchObject([
        { Msg_text: 'OK' },
      ]);
  }
}

/** The binlog lacks what these statements need, so the cluster refuses them. */
const refused = /innodb_strict_mode|reads a user variable|LIKE a temporary|savepoint inside/;
const replayed = Object.entries(casesBySubject)
  .flatMap(([subject, cases]) => (subject === 'Accounts' ? [] : cases))
  .map(({ name, statements }) => [name, statements] as const);
const inHostZone = [
  "the time zone of the source's host",
  [
    'CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, hour INT AS (HOUR(at)) STORED, local DATETIME)',
    "INSERT INTO t (id, at, local) VALUES (1, '2020-01-01', '2020-01-01')",
    "INSERT INTO t (id, at, local) VALUES (2, '2020-07-01', '2020-07-01')",
    'ALTER TABLE t MODIFY local TIMESTAMP NULL',
  ],
] as const;
const withTables = [
  'DROP DATABASE outside',
  'CREATE DATABASE outside',

  'CREATE TABLE t (id INT PRIMARY KEY, n INT)',
  'INSERT INTO t VALUES (1, 10), (2, 20)',
  'CREATE TABLE outside.t LIKE t',
];
const followed = Object.entries({ ...appliedCases, ...appliedSince8 }).map(
  ([name, statements]) => [name, [...withTables, ...statements]] as const,
);

describe.each([
  {
    name: 'MySQL 8.0',
    start: () => startSource({ series: '8.0', options }),
    cases: [...replayed, ...followed],
  },
  { name: "the cluster's version", start: startSameVersion, cases: [...replayed, inHostZone] },
])('a source with $name', ({ start, cases }) => {
  async function startOver(): Promise<void> {
    await follower?.[Symbol.asyncDispose]();
    await beginFollowing(source, target);
    follower = await openFollower(source, target);
  }

  beforeAll(async () => {
    source = await start();
    await startOver();
  });
  afterAll(async () => {
    await follower[Symbol.asyncDispose]();
    await source[Symbol.asyncDispose]();
  });

  test.each(cases.filter(([name]) => !refused.test(name)))(
    'all nodes get its rows: %s',
    async (_, statements) => {
      await followSession(follower, source, ...inEmptySchema, ...statements);
      await expectEqualNodes();
    },
  );

  test.each(cases.filter(([name]) => refused.test(name)))(
    'following stops: %s',
    async (_, statements) => {
      await expect(
        followSession(follower, source, ...inEmptySchema, ...statements),
      ).rejects.toThrow(/the cluster refused .* it resumes here/);
      await startOver();
    },
  );
});

test.each([
  { lost: 'answer', text: 't TO x', sql: 'RENAME TABLE t TO x, u TO t, x TO u' },
  { lost: 'request', text: 'TRUNCATE', sql: 'TRUNCATE t' },
] as const)('DDL runs once if its $lost is lost, and the leader dies: $sql', async (cut) => {
  await using server = await startSource({ series: '8.4' });
  source = server;
  await beginFollowing(source, target);
  const leader = await cluster.leader();
  using relay = await startRelay(leader.ports.readWrite);
  const others = cluster.nodes
    .filter(({ id }) => id !== leader.node)
    .map((node) => ({ host: target.host, port: node.readWritePort }));
  await using following = await openFollower(source, { ...target, port: relay.port, others });
  await followSession(following, source, ...withTables, 'CREATE TABLE u LIKE t');
  relay.cut = cut;
  await runAt(source, `USE ${database}`, cut.sql, 'INSERT INTO t VALUES (3, 30)');
  await eventually(async () => {
    await following.applyFor(100);
    return relay.cut === null || null;
  }, 'the connection is cut');
  relay[Symbol.dispose]();
  await strikeLeader(cluster, 'both');

  await followSession(following, source);

  await allNodesBack(cluster);
  await expectEqualNodes();
});
