import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connectAdministrator } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { connectRoot } from '../support/root-connection.ts';
import { runCommand } from '../support/run-command.ts';
import { untilVerified } from '../support/verified-nodes.ts';

// Measures the processor time that account statements cost three nodes, first among few accounts
// and then among many. `--main` names the `cli/main.ts` of another version.
// `node test/load/many-accounts.ts [--accounts 10000] [--main PATH]`

const { values } = parseArgs({
  options: {
    accounts: { type: 'string', default: '10000' },
    main: { type: 'string' },
    'base-port': { type: 'string', default: '17700' },
  },
});
const seconds = 10;

await using cluster = await BinraftCluster.start({
  basePort: Number(values['base-port']),
  isPatient: true,
  ...(values.main !== undefined && { main: values.main }),
});
await using administrator = await connectAdministrator(cluster);
let leases = 0;

print('processor time in ms', ['main threads', 'mysqld', 'elapsed']);
await measureAll('few');
await addAccounts(Number(values.accounts));
await measureAll(values.accounts);

/** Writes the grant table, because MySQL takes minutes to create so many accounts. */
async function addAccounts(count: number): Promise<void> {
  await using root = await connectRoot(cluster.node((await cluster.leader()).node));
  const rows = Array.from({ length: count }, (_, at) => `('%', 'customer${at}', '', '', '')`);
  await root.query(
    `INSERT INTO mysql.user (Host, User, ssl_cipher, x509_issuer, x509_subject) VALUES ${rows.join()}`,
  );
  await root.query('FLUSH PRIVILEGES');
  // The verification pauses after a long round, and this statement waits for that pause.
  await untilVerified(cluster);
  await createLease();
}

async function measureAll(size: string): Promise<void> {
  await measure(`${size}: idle for ${seconds} s`, () => delay(1000 * seconds));
  await measure(`${size}: one CREATE USER`, () => createLease());
  await measure(`${size}: 20 leases as in Vault`, async () => {
    for (let count = 0; count < 20; count += 1) {
      const account = await createLease();
      await administrator.query(`GRANT SELECT ON *.* TO ${account}`);
      await delay(250);
      await administrator.query(`REVOKE ALL PRIVILEGES, GRANT OPTION FROM ${account}`);
      await administrator.query(`DROP USER ${account}`);
    }
  });
  await measure(`${size}: binraft check`, async () => {
    const checked = await runCommand(['check', '--admin', String(cluster.nodes[0]?.adminPort)]);
    if (checked.status !== 0) throw new Error(checked.output);
  });
}

async function createLease(): Promise<string> {
  leases += 1;
  const account = `'v-token-${leases}'@'%'`;
  await administrator.query(`CREATE USER ${account} IDENTIFIED BY 'A-long-password-${leases}'`);
  return account;
}

/** Includes the verification that follows the work. */
async function measure(what: string, work: () => Promise<unknown>): Promise<void> {
  const statuses = await untilVerified(cluster);
  const sample = (): readonly number[] => [
    statuses.reduce((sum, { pid }) => sum + processorMs(`${pid}/task/${pid}`), 0),
    statuses.reduce((sum, { mysql }) => sum + processorMs(String(mysql.pid)), 0),
    performance.now(),
  ];
  const before = sample();
  await work();
  await untilVerified(cluster);
  print(
    what,
    sample().map((ms, at) => (ms - (before[at] ?? 0)).toFixed(0)),
  );
}

/** User and system time, which proc(5) gives in hundredths of a second. */
function processorMs(path: string): number {
  const fields = readFileSync(`/proc/${path}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

function print(title: string, cells: readonly string[]): void {
  process.stdout.write(`${title.padEnd(32)}${cells.map((cell) => cell.padStart(14)).join('')}\n`);
}
