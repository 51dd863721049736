import { renderTable } from '../../cli/text/table.ts';
import { SiteHosts } from '../../test/deploy/site-hosts.ts';

// `node bench/programs/sites.ts`, as root: the latency of one session in each layout of
// docs/operating/sites.md. Three voters and a read replica run in network namespaces, and only the
// delay between them changes.

const roundTripMs = 30;
const [warmUps, samples] = [20, 100];
const voters = ['n1', 'n2', 'n3'];

await using hosts = await SiteHosts.create([...voters, 'n4']);
const init = `binraft init ${voters.map((id) => hosts.address(id)).join(' ')} --memory 2048`;
await (await hosts.invite('n1', init, voters.slice(1))).ended;
for (const id of voters) hosts.startNode(id);
const setUp = await hosts.connect('n1');
await setUp.query('CREATE DATABASE bench');
await setUp.query('CREATE TABLE bench.t (id INT AUTO_INCREMENT PRIMARY KEY)');
await setUp.end();
const inviting = await hosts.invite(
  'n1',
  `binraft invite n4 --host ${hosts.address('n4')} --replica`,
  ['n4'],
);
hosts.startNode('n4');
await inviting.shows(/is a read replica/);

// The first layout would otherwise pay for the compilation of the nodes' JavaScript.
const warmUp = await hosts.connect('n1');
for (let round = 0; round < 3000; round++) {
  await warmUp.query('INSERT INTO bench.t VALUES ()');
  await warmUp.query('SELECT id FROM bench.t WHERE id = 1');
}
await warmUp.end();

const layouts = [
  { name: 'one site', sites: [], client: null },
  { name: 'two sites', sites: [voters, ['n4']], client: null },
  { name: 'two sites, client in the standby site', sites: [voters, ['n4']], client: 'n4' },
  { name: 'three sites', sites: [['n1'], ['n2'], ['n3', 'n4']], client: null },
];
const rows: string[][] = [];
for (const { name, sites, client } of layouts) {
  process.stderr.write(`measuring: ${name}\n`);
  await hosts.separate(sites, roundTripMs);
  const { summary } = await hosts.untilStatus(
    'n1',
    'all voters are healthy',
    (status) => status.summary.failuresSurvived === 1,
  );
  const host = client ?? summary.primary ?? '';
  const insert = 'INSERT INTO bench.t VALUES ()';
  const select = 'SELECT id FROM bench.t WHERE id = 1';
  rows.push([
    name,
    await median(host, [insert]),
    await median(host, [select]),
    await median(host, ['BEGIN', select, insert, insert, 'COMMIT']),
  ]);
}
const headers = ['layout', 'INSERT with autocommit', 'SELECT', 'transaction of 3 statements'];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);

async function median(host: string, statements: readonly string[]): Promise<string> {
  const connection = await hosts.connect(host);
  const times: number[] = [];
  while (times.length < warmUps + samples) {
    const begunMs = performance.now();
    for (const sql of statements) await connection.query(sql);
    times.push(performance.now() - begunMs);
  }
  await connection.end();
  const sorted = times.slice(warmUps).sort((left, right) => left - right);
  return `${sorted[samples / 2]?.toFixed(1)} ms`;
}
