import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type Connection, createConnection, type RowDataPacket } from 'mysql2/promise';

// An application that places every order exactly once, although each is sent three times at the
// same moment and is repeated blindly after errors. Run it beside `npm start`, and kill the leader
// while it runs:
//
//     node examples/orders.ts [DATA-DIRECTORY] [ORDERS] [FIRST-PORT]
//
// docs/developing/exactly-once.md explains it.

const [dataDirectory = './data', orders = '100', firstPort = '7101'] = process.argv.slice(2);
const password = readFileSync(`${dataDirectory}/app.password`, 'utf8').trim();
/** The read-write ports of the three nodes. Each leads to the current primary. */
const ports = [0, 100, 200].map((step) => Number(firstPort) + step);
const onceDone = 31001;
const lockWaitTimeout = 1205;
/** Far longer than a failover takes. */
const patienceMs = 120_000;
const retryPauseMs = 100;
let retries = 0;

await createSchema();
const customer = randomUUID();
for (let item = 1; item <= Number(orders); item += 1) {
  // The key is chosen before the first attempt, and every attempt uses it.
  const key = randomUUID();
  // An impatient customer clicks three times, and each click reaches another node.
  const answers = await Promise.all(
    ports.map((_, node) => withRetries(node, (session) => placeOrder(session, key, item))),
  );
  if (new Set(answers).size > 1) throw new Error(`item ${item} was ordered as ${answers}`);
}
const [[count]] = await withRetries(0, (session) =>
  session.query<RowDataPacket[]>('SELECT COUNT(*) AS n FROM example.orders WHERE customer = ?', [
    customer,
  ]),
);
process.stdout.write(
  `${orders} orders were sent three times each, with ${retries} retries. The table has ${count?.['n']}.\n`,
);

/** Returns the number of the order, whether this attempt has placed it or another one. */
async function placeOrder(session: Connection, key: string, item: number): Promise<number> {
  await session.beginTransaction();
  try {
    await session.execute('CALL example.once(?)', [key]);
  } catch (thrown) {
    if (fieldsOf(thrown).errno !== onceDone) throw thrown;
    const earlier = await resultOf(session, key);
    await session.rollback();
    return earlier;
  }
  await session.execute('INSERT INTO example.orders (customer, item) VALUES (?, ?)', [
    customer,
    item,
  ]);
  await session.execute(
    "UPDATE example.once_keys SET result = JSON_OBJECT('order', LAST_INSERT_ID()) WHERE id = ?",
    [key],
  );
  const order = await resultOf(session, key);
  await session.commit();
  return order;
}

async function resultOf(session: Connection, key: string): Promise<number> {
  const [[row]] = await session.execute<RowDataPacket[]>(
    'SELECT result FROM example.once_keys WHERE id = ?',
    [key],
  );
  return row?.['result'].order;
}

/** Repeats all of `work` at the next node after an error that passes, whatever it had committed. */
async function withRetries<Result>(
  firstNode: number,
  work: (session: Connection) => Promise<Result>,
): Promise<Result> {
  const deadlineMs = performance.now() + patienceMs;
  for (let node = firstNode; ; node += 1) {
    const port = ports[node % ports.length] ?? 0;
    let session: Connection | undefined;
    try {
      session = await createConnection({
        host: '127.0.0.1',
        port,
        user: 'app',
        password,
        allowPublicKeyRetrieval: true,
      });
      session.on('error', () => undefined);
      return await work(session);
    } catch (thrown) {
      if (!passes(thrown, session !== undefined) || performance.now() > deadlineMs) throw thrown;
    } finally {
      session?.destroy();
    }
    retries += 1;
    await delay(retryPauseMs);
  }
}

/**
 * Network errors have no SQLSTATE, and class 08 is about connections. Class 40 is a rollback, as
 * after a deadlock. While there is no primary, a login is refused with the general state HY000.
 */
function passes(thrown: unknown, isConnected: boolean): boolean {
  const { sqlState, errno } = fieldsOf(thrown);
  if (!sqlState || /^(08|40)/.test(sqlState) || errno === lockWaitTimeout) return true;
  return !isConnected && sqlState === 'HY000';
}

function fieldsOf(thrown: unknown): { readonly errno?: number; readonly sqlState?: string } {
  return typeof thrown === 'object' && thrown !== null ? thrown : {};
}

/** An application does this when it is deployed. Nothing in the table keeps out a second order. */
async function createSchema(): Promise<void> {
  await withRetries(0, async (session) => {
    await session.query('CREATE DATABASE IF NOT EXISTS example');
    await session.query(`CREATE TABLE IF NOT EXISTS example.orders (
      id INT AUTO_INCREMENT PRIMARY KEY, customer CHAR(36) NOT NULL, item INT NOT NULL)`);
  });
  const binraft = fileURLToPath(new URL('../cli/main.ts', import.meta.url));
  const admin = String(Number(firstPort) + 4);
  execFileSync(process.execPath, [binraft, 'install-once', 'example', '--admin', admin]);
}
