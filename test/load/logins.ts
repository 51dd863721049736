import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { parseProcessWork } from '../../bench/core/process-text.ts';
import { renderTable } from '../../cli/text/table.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { kill } from '../support/processes.ts';

// A thousand clients lose their leader, and log in again at once at the other nodes. Each must
// succeed or get an error, and the new primary must keep its role. Prints the time that this took,
// and the CPU time of each program.
// `node test/load/logins.ts [--clients 1000] [--tls] [--main PATH]`. `--main` names the
// `cli/main.ts` of another version.

const { values } = parseArgs({
  options: {
    clients: { type: 'string', default: '1000' },
    tls: { type: 'boolean', default: false },
    main: { type: 'string' },
    'base-port': { type: 'string', default: '16000' },
  },
});

/** Far longer than a node may take to respond. */
const responseTimeoutMs = 60_000;
const ticksPerSecond = 100;

interface Outcome {
  readonly what: string;
  /** The client got in, or got an error packet. */
  readonly isAnswered: boolean;
  readonly tookMs: number;
}

await using cluster = await BinraftCluster.start({
  basePort: Number(values['base-port']),
  ...(values.main !== undefined && { main: values.main }),
});
await cluster.settled();
const leader = await cluster.leader();
const followers = (await cluster.settled()).filter(({ node }) => node !== leader.node);
const programs = new Map<string, number>(
  followers.flatMap(({ node, pid, mysql }) => [
    [`node ${node}`, pid] as const,
    [`MySQL of ${node}`, mysql.pid ?? 0] as const,
  ]),
);
programs.set('all clients', process.pid);
const before = processorTimes();
const promotionsBefore = promotions();
kill(leader.mysql.pid, 'SIGKILL');
kill(leader.pid, 'SIGKILL');
const startMs = performance.now();
const outcomes = await Promise.all(
  Array.from({ length: Number(values.clients) }, (_, index) =>
    logIn(followers[index % followers.length]?.ports.readWrite ?? 0),
  ),
);
const after = processorTimes();
// A leader that has just lost its role has no successor yet.
const { raft } = await cluster.leader();
const newPrimaries = promotions() - promotionsBefore;

const byOutcome = Object.entries(Object.groupBy(outcomes, ({ what }) => what));
const rows = byOutcome.map(([what, all = []]) => {
  const times = all.map(({ tookMs }) => tookMs).toSorted((left, right) => left - right);
  const at = (share: number): string =>
    `${Math.round(times[Math.floor(share * (times.length - 1))] ?? 0)} ms`;
  return [String(all.length), at(0), at(0.5), at(1), what];
});
print(['clients', 'first', 'median', 'last', 'outcome'], rows);
print(
  ['program', 'processor time'],
  [...after].map(([name, ms]) => [name, `${ms - (before.get(name) ?? 0)} ms`]),
);
print(
  ['elections', 'new primaries'],
  [[String(raft.term - leader.raft.term), String(newPrimaries)]],
);
// A split vote takes a second election before any login is served, so the primaries decide.
process.exitCode = newPrimaries === 1 && outcomes.every(({ isAnswered }) => isAnswered) ? 0 : 1;

async function logIn(port: number): Promise<Outcome> {
  const took = (): number => performance.now() - startMs;
  try {
    const connection = await createConnection({
      host: '127.0.0.1',
      port,
      user: 'app',
      password: cluster.appPassword,
      connectTimeout: responseTimeoutMs,
      ...(values.tls && { ssl: { rejectUnauthorized: false } }),
    });
    connection.on('error', () => undefined);
    await connection.query('SELECT 1');
    const tookMs = took();
    connection.destroy();
    return { what: 'in', isAnswered: true, tookMs };
  } catch (thrown) {
    const isAnswered = thrown instanceof Error && 'errno' in thrown && Number(thrown.errno) > 0;
    return { what: String(thrown), isAnswered, tookMs: took() };
  }
}

/** How often a node has begun to serve as the primary. */
function promotions(): number {
  const events = cluster.nodes.flatMap(({ id }) => cluster.logOf(id));
  return events.filter((event) => JSON.stringify(event).includes('"gate-opened"')).length;
}

/** The CPU time of each program since its start, in milliseconds. */
function processorTimes(): ReadonlyMap<string, number> {
  return new Map(
    [...programs].map(([name, pid]) => {
      const [stat, io] = ['stat', 'io'].map((file) => readFileSync(`/proc/${pid}/${file}`, 'utf8'));
      const { cpuTicks = 0 } = parseProcessWork(stat ?? '', io ?? '') ?? {};
      return [name, (cpuTicks * 1000) / ticksPerSecond];
    }),
  );
}

function print(headers: readonly string[], table: readonly (readonly string[])[]): void {
  process.stdout.write(`${renderTable(headers, table, { colours: false })}\n\n`);
}
