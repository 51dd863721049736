import { readFileSync, writeFileSync } from 'node:fs';
import type { CaseRunner } from '../oracle/case-runner.ts';
import { Oracle } from '../oracle/oracle.ts';
import { StockReplica } from '../oracle/stock-replica.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { replayCases } from './cases.ts';
import { renderSessions, renderTotals, resultOf, type SystemResults } from './comparison-tables.ts';
import { groupReplication } from './group-replication.ts';
import type { ReplayCase } from './replay-case.ts';

// `npm run compare:replay` runs all cases on three systems, and rewrites the pages of results.

const heading = '## Results\n\n';

async function runCases(system: string, runner: CaseRunner): Promise<SystemResults> {
  const results = new Map<ReplayCase, string>();
  for (const one of replayCases) {
    const verdict = await runner.check([() => one.statements.map((sql) => ({ sql }))]);
    results.set(one, resultOf(verdict));
    process.stdout.write(`${system}: ${one.name}: ${results.get(one)}\n`);
  }
  return { system, results };
}

function writeResults(path: string, results: string): void {
  const page = new URL(path, import.meta.url);
  const [introduction] = readFileSync(page, 'utf8').split(heading);
  writeFileSync(page, `${introduction}${heading}${results}\n`);
  process.stdout.write(`Wrote ${page.pathname}\n`);
}

await using stock = await StockReplica.start();
await using group = await StockReplica.start(await groupReplication());
await using cluster = await Oracle.start({ basePort: basePortOf('oracle') });
// Side by side, because the group and the cluster spend most of the time waiting.
const systems = await Promise.all([
  runCases('stock replica', stock),
  runCases('Group Replication', group),
  runCases('binraft', cluster),
]);
const { version } = await testInstallation();
writeResults('../../docs/concepts/replay-comparison.md', renderTotals(systems, version));
writeResults('RESULTS.md', renderSessions(systems));
