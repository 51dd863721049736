import { writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { codeBlock } from '../support/code-block.ts';
import { dropPackets } from '../support/firewall.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// A program for `own-network.ts`: a driver connects without a load balancer, under the manual's
// settings of the kernel. One server has two addresses, of which the first falls silent.

const [deadHost, liveHost] = ['10.0.0.1', '10.0.0.2'];
const patienceSeconds = 27;

const settings = codeBlock('developing/high-availability.md', 'tcp_retries2');
// These settings belong to the network namespace.
for (const [, name, value = ''] of settings.matchAll(/^net\.ipv4\.(tcp_\w+) = (\d+)$/gm))
  writeFileSync(`/proc/sys/net/ipv4/${name}`, value);

{
  await using server = await StockMySql.start({ options: ['--skip-name-resolve'] });
  await (await server.connect()).query('CREATE USER app');
  const open = async (host: string): Promise<Connection> =>
    (await createConnection({ host, port: server.port, user: 'app' })).on('error', () => undefined);
  const outcomeOf = (answer: Promise<unknown>): Promise<string> =>
    answer.then(
      () => 'answered',
      () => 'closed',
    );
  const [waiting, sending, healthy] = await Promise.all([
    open(deadHost),
    open(deadHost),
    open(liveHost),
  ]);
  const waits = outcomeOf(waiting.query('DO SLEEP(1000)'));
  // The query must be acknowledged before the host dies, or it would count as being sent.
  await sending.query('DO SLEEP(0.5)');
  for (const side of ['saddr', 'daddr']) dropPackets(`ip ${side} ${deadHost}`);
  const late = delay(patienceSeconds * 1000, 'nothing');
  const outcomes = await Promise.all([
    Promise.race([waits, late]),
    Promise.race([outcomeOf(sending.query('DO 1')), late]),
    outcomeOf(healthy.query(`DO SLEEP(${patienceSeconds})`)),
  ]);
  process.stdout.write(
    JSON.stringify({ waits: outcomes[0], sends: outcomes[1], silentQuery: outcomes[2] }),
  );
}
process.exit(0);
