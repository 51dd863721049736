import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { renderTable } from '../../cli/text/table.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectAdministrator } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { kill } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { runCommand } from '../support/run-command.ts';
import { untilVerified } from '../support/verified-nodes.ts';

// Measures the processor time of many logins and many accounts. First a thousand clients lose their
// leader, and log in again at once at the other nodes. Each must succeed or get an error, and the
// new primary must keep its role. Then account statements run among few accounts, and among many.
// `node test/load/many-accounts.ts [--clients 1000] [--no-tls] [--accounts 10000] [--main PATH]`
// `--main` names the `cli/main.ts` of another version.

const { values } = parseArgs({
  options: {
    clients: { type: 'string', default: '1000' },
    'no-tls': { type: 'boolean', default: false },
    accounts: { type: 'string', default: '10000' },
    main: { type: 'string' },
    'base-port': { type: 'string', default: '17700' },
  },
});
const seconds = 10;
/** Far longer than a node may take to respond. */
const responseTimeoutMs = 60_000;
const clusterOptions = {
  basePort: Number(values['base-port']),
  ...(values.main !== undefined && { main: values.main }),
};

interface Site {
  readonly cluster: BinraftCluster;
  readonly administrator: Connection;
}

interface Login {
  readonly outcome: string;
  /** The client got in, or got an error packet. */
  readonly isAnswered: boolean;
  readonly tookMs: number;
}

const times: string[][] = [];
let leases = 0;

await logInAfterKill();
await changeAccounts();
print(['processor time in ms', 'nodes', 'main threads', 'mysqld', 'clients', 'elapsed'], times);

/** The deadlines are those of production, because the logins must not make a node miss them. */
async function logInAfterKill(): Promise<void> {
  await using cluster = await BinraftCluster.start(clusterOptions);
  await cluster.settled();
  const leader = await cluster.leader();
  const followers = (await cluster.settled()).filter(({ node }) => node !== leader.node);
  const promotionsBefore = promotions(cluster);
  let logins: readonly Login[] = [];
  await measure(`${values.clients} logins after a kill`, followers, async () => {
    kill(leader.mysql.pid, 'SIGKILL');
    kill(leader.pid, 'SIGKILL');
    const startMs = performance.now();
    logins = await Promise.all(
      Array.from({ length: Number(values.clients) }, (_, index) =>
        logIn(cluster, followers[index % followers.length]?.ports.readWrite ?? 0, startMs),
      ),
    );
  });
  // A leader that has just lost its role has no successor yet.
  const { raft } = await cluster.leader();
  const newPrimaries = promotions(cluster) - promotionsBefore;

  const rows = [...Map.groupBy(logins, ({ outcome }) => outcome)].map(([outcome, all]) => {
    const sorted = all.map(({ tookMs }) => tookMs).toSorted((left, right) => left - right);
    const at = (share: number): string =>
      `${Math.round(sorted[Math.floor(share * (sorted.length - 1))] ?? 0)} ms`;
    return [String(all.length), at(0), at(0.5), at(1), outcome];
  });
  print(['clients', 'first', 'median', 'last', 'outcome'], rows);
  print(['elections', 'new primaries'], [[raft.term - leader.raft.term, newPrimaries].map(String)]);
  // A split vote takes a second election before any login is served, so the primaries decide.
  if (newPrimaries !== 1 || !logins.every(({ isAnswered }) => isAnswered)) process.exitCode = 1;
}

async function logIn(cluster: BinraftCluster, port: number, startMs: number): Promise<Login> {
  const took = (): number => performance.now() - startMs;
  try {
    const connection = await createConnection({
      host: '127.0.0.1',
      port,
      user: 'app',
      password: cluster.appPassword,
      connectTimeout: responseTimeoutMs,
      ...(!values['no-tls'] && anyTls),
    });
    connection.on('error', () => undefined);
    await connection.query('SELECT 1');
    const tookMs = took();
    connection.destroy();
    return { outcome: 'in', isAnswered: true, tookMs };
  } catch (thrown) {
    const isAnswered = thrown instanceof Error && 'errno' in thrown && Number(thrown.errno) > 0;
    return { outcome: String(thrown), isAnswered, tookMs: took() };
  }
}

/** How often a node has begun to serve as the primary. */
function promotions(cluster: BinraftCluster): number {
  const events = cluster.nodes.flatMap(({ id }) => cluster.logOf(id));
  return events.filter((event) => JSON.stringify(event).includes('"gate-opened"')).length;
}

/** This cluster is patient, because the measurements need a steady leader. */
async function changeAccounts(): Promise<void> {
  await using cluster = await BinraftCluster.start({ ...clusterOptions, isPatient: true });
  await using administrator = await connectAdministrator(cluster);
  const site = { cluster, administrator };
  await measureAll(site, 'few');
  await addAccounts(site, Number(values.accounts));
  await measureAll(site, values.accounts);
}

/** Writes the grant table, because MySQL takes minutes to create so many accounts. */
async function addAccounts(site: Site, count: number): Promise<void> {
  const { cluster } = site;
  await using root = await connectRoot(cluster.node((await cluster.leader()).node));
  const rows = Array.from({ length: count }, (_, at) => `('%', 'customer${at}', '', '', '')`);
  await root.query(
    `INSERT INTO mysql.user (Host, User, ssl_cipher, x509_issuer, x509_subject) VALUES ${rows.join()}`,
  );
  await root.query('FLUSH PRIVILEGES');
  // The verification pauses after a long round, and this statement waits for that pause.
  await untilVerified(cluster);
  await createLease(site);
}

async function measureAll(site: Site, size: string): Promise<void> {
  const { cluster, administrator } = site;
  // The time includes the verification that follows the work.
  const measureVerified = async (what: string, work: () => Promise<unknown>): Promise<void> =>
    await measure(`${size}: ${what}`, await untilVerified(cluster), async () => {
      await work();
      await untilVerified(cluster);
    });
  await measureVerified(`idle for ${seconds} s`, () => delay(1000 * seconds));
  await measureVerified('one CREATE USER', () => createLease(site));
  await measureVerified('20 leases as in Vault', async () => {
    for (let count = 0; count < 20; count += 1) {
      const account = await createLease(site);
      await administrator.query(`GRANT SELECT ON *.* TO ${account}`);
      await delay(250);
      await administrator.query(`REVOKE ALL PRIVILEGES, GRANT OPTION FROM ${account}`);
      await administrator.query(`DROP USER ${account}`);
    }
  });
  await measureVerified('binraft check', async () => {
    const checked = await runCommand(['check', '--admin', String(cluster.nodes[0]?.adminPort)]);
    if (checked.status !== 0) throw new Error(checked.output);
  });
}

async function createLease({ administrator }: Site): Promise<string> {
  leases += 1;
  const account = `'v-token-${leases}'@'%'`;
  await administrator.query(`CREATE USER ${account} IDENTIFIED BY 'A-long-password-${leases}'`);
  return account;
}

async function measure(
  what: string,
  statuses: readonly NodeStatus[],
  work: () => Promise<void>,
): Promise<void> {
  const sum = (pathOf: (status: NodeStatus) => string): number =>
    statuses.reduce((total, status) => total + processorMs(pathOf(status)), 0);
  const sample = (): readonly number[] => [
    sum(({ pid }) => String(pid)),
    sum(({ pid }) => `${pid}/task/${pid}`),
    sum(({ mysql }) => String(mysql.pid)),
    processorMs('self'),
    performance.now(),
  ];
  process.stdout.write(`… ${what}\n`);
  const before = sample();
  await work();
  times.push([what, ...sample().map((ms, at) => (ms - (before[at] ?? 0)).toFixed(0))]);
}

/** User and system time, which proc(5) gives in hundredths of a second. */
function processorMs(path: string): number {
  const fields = readFileSync(`/proc/${path}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

function print(headers: readonly string[], table: readonly (readonly string[])[]): void {
  process.stdout.write(`\n${renderTable(headers, table, { colours: false })}\n\n`);
}
