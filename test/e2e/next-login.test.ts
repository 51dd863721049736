import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { eventually } from '../support/eventually.ts';
import { connectRoot } from '../support/root-connection.ts';

// Workers remember logins. A change of an account races with clients that keep logging in, and must
// be in force for the very next login. The client is at 10.0.0.5, which MySQL never sees, so only
// the proxy can enforce the hosts of accounts.

const host = '127.0.0.1';
const balancer = '127.0.0.9';
const rounds = 3;
/** MySQL 8.4 chooses a plugin for an unknown user at random, even one that it has not loaded. */
const denied = expect.stringMatching(
  /^Access denied|^Plugin 'mysql_native_password' is not loaded/,
);
const roots = new Map<string, Connection>();
let cluster: BinraftCluster;
let administrator: Connection;
let primary: TestNode;
let replicas: readonly TestNode[];

beforeAll(async () => {
  const settings = JSON.stringify({ proxyProtocol: { networks: [balancer] } });
  const basePort = basePortOf('accounts') + 30;
  cluster = await BinraftCluster.start({ basePort, settings, isPatient: true });
  await cluster.settled();
  primary = cluster.node((await cluster.leader()).node);
  replicas = cluster.nodes.filter((node) => node !== primary);
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
  const port = primary.readWritePort;
  administrator = await createConnection({
    host,
    port,
    user: 'administrator',
    password,
    ...anyTls,
  });
  for (const node of cluster.nodes) roots.set(node.id, await connectRoot(node));
  await administrator.query("CREATE USER subject IDENTIFIED BY 'p'");
});

afterAll(async () => {
  for (const connection of [administrator, ...roots.values()]) connection?.destroy();
  await cluster?.[Symbol.asyncDispose]();
});

const rootOf = ({ id }: TestNode) => roots.get(id) as Connection;

/** `outcome` is the account or the error. A remembered login has run no statement of the proxy. */
async function logIn(port: number, hasTls = false) {
  const stream = connect({ host, port, localAddress: balancer });
  stream.write(`PROXY TCP4 10.0.0.5 ${host} 40123 ${port}\r\n`);
  try {
    const options = { stream, user: 'subject', password: 'p', ...(hasTls && anyTls) };
    const session = await createConnection(options);
    session.on('error', () => undefined);
    const [[status]] = await session.query<RowDataPacket[]>("SHOW STATUS LIKE 'Com_select'");
    const [[row]] = await session.query<RowDataPacket[]>('SELECT CURRENT_USER() AS account');
    return { outcome: row?.['account'], isRemembered: status?.['Value'] === '0' };
  } catch (thrown) {
    return { outcome: messageOf(thrown), isRemembered: false };
  } finally {
    stream.destroy();
  }
}

function keepLoggingIn(ports: readonly number[], hasTls: boolean): AsyncDisposable {
  let isOver = false;
  const clients = ports.map(async (port) => {
    while (!isOver) await logIn(port, hasTls);
  });
  return {
    async [Symbol.asyncDispose]() {
      isOver = true;
      await Promise.all(clients);
    },
  };
}

const untilRemembered = (port: number, hasTls = false) =>
  eventually(async () => (await logIn(port, hasTls)).isRemembered || null, 'a login is remembered');

/** The outcomes of the first logins after the statement: on the primary, and on each replica. */
async function nextLogins(session: Connection, sql: string, hasTls: boolean) {
  await session.query(sql);
  const onPrimary = cluster.nodes.map((node) => logIn(node.readWritePort, hasTls));
  const [[row]] = await rootOf(primary).query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  const onReplicas = replicas.map(async (node) => {
    await rootOf(node).query('DO WAIT_FOR_EXECUTED_GTID_SET(?)', [row?.['gtids']]);
    return await logIn(node.readOnlyPort, hasTls);
  });
  return (await Promise.all([...onPrimary, ...onReplicas])).map(({ outcome }) => outcome);
}

const everywhere = (outcome: unknown) => Array.from({ length: 5 }, () => outcome);

test.each([
  {
    change: "CREATE USER subject@'10.0.0.5' ACCOUNT LOCK",
    undo: "DROP USER subject@'10.0.0.5'",
    outcome: denied,
  },
  {
    change: "RENAME USER subject TO subject@'127.%'",
    undo: "RENAME USER subject@'127.%' TO subject",
    outcome: denied,
  },
  {
    change: 'ALTER USER subject ACCOUNT LOCK',
    undo: 'ALTER USER subject ACCOUNT UNLOCK',
    outcome: denied,
  },
  {
    change: "SET PASSWORD FOR subject = 'q'",
    undo: "SET PASSWORD FOR subject = 'p'",
    outcome: denied,
  },
  { change: 'DROP USER subject', undo: "CREATE USER subject IDENTIFIED BY 'p'", outcome: denied },
  {
    change: 'ALTER USER subject REQUIRE SSL',
    undo: 'ALTER USER subject REQUIRE NONE',
    outcome: denied,
  },
  {
    change: 'ALTER USER subject REQUIRE SSL',
    undo: 'ALTER USER subject REQUIRE NONE',
    outcome: 'subject@%',
    hasTls: true,
  },
  {
    change: `ALTER USER subject ATTRIBUTE '{"binraft": {"running": 0, "waitMs": 0}}'`,
    undo: `ALTER USER subject ATTRIBUTE '{"binraft": null}'`,
    outcome: expect.stringContaining('PROXY_BUSY'),
  },
  {
    change: "UPDATE mysql.user SET Host = '127.%' WHERE User = 'subject'",
    undo: "UPDATE mysql.user SET Host = '%' WHERE User = 'subject'",
    outcome: denied,
    isRoot: true,
  },
])('$change and its reversal hold for the next login on every node', async (kind) => {
  const { change, undo, outcome, hasTls = false, isRoot = false } = kind;
  const session = isRoot ? rootOf(primary) : administrator;
  const ports = [primary.readWritePort, ...replicas.map((node) => node.readOnlyPort)];
  await using _ = keepLoggingIn(ports, hasTls);
  for (let round = 0; round < rounds; round += 1) {
    await Promise.all(ports.map((port) => untilRemembered(port, hasTls)));
    expect(await nextLogins(session, change, hasTls)).toEqual(everywhere(outcome));
    expect(await nextLogins(session, undo, hasTls)).toEqual(everywhere('subject@%'));
  }
});

test('a replica that is behind remembers nothing until it has applied the change', async () => {
  const [replica] = replicas as [TestNode];
  await untilRemembered(replica.readOnlyPort);
  await administrator.query('CREATE DATABASE held');
  await administrator.query('CREATE TABLE held.t (id INT PRIMARY KEY)');
  const blocker = rootOf(replica);
  await using observer = await connectRoot(replica);
  const lock = () => blocker.query('LOCK TABLES held.t READ').catch(() => null);
  await eventually(lock, 'the replica has the table');
  await administrator.query('INSERT INTO held.t VALUES (1)');
  await administrator.query("RENAME USER subject TO subject@'127.%'");
  const isAsked = async () => {
    const logins = await Promise.all([1, 2, 3, 4].map(() => logIn(replica.readOnlyPort)));
    return logins.every(({ isRemembered }) => !isRemembered);
  };
  const [[row]] = await rootOf(primary).query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  await eventually(async () => {
    const [[received]] = await observer.query<RowDataPacket[]>(
      `SELECT 1 FROM performance_schema.replication_connection_status
       WHERE GTID_SUBSET(?, CONCAT(RECEIVED_TRANSACTION_SET, ',', @@gtid_executed))`,
      [row?.['gtids']],
    );
    return received ?? null;
  }, 'the replica has received the statement');
  expect([await isAsked(), await isAsked(), await isAsked()]).toEqual([true, true, true]);

  await blocker.query('UNLOCK TABLES');

  expect(await nextLogins(administrator, 'DO 0', false)).toEqual(everywhere(denied));
  await administrator.query("RENAME USER subject@'127.%' TO subject");
});

test('after SET GLOBAL the server is asked again how it reads SQL', async () => {
  await untilRemembered(primary.readWritePort);
  await administrator.query("SET GLOBAL sql_mode = 'ANSI_QUOTES'");
  expect(await logIn(primary.readWritePort)).toEqual({ outcome: 'subject@%', isRemembered: false });
});
