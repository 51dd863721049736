import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';
import { codeOf } from '../base/errors.ts';
import { comparisons } from './comparisons/registry.ts';
import { replaceSection } from './core/page-section.ts';
import { pageTables } from './core/page-tables.ts';
import { markdownTable, type Table } from './core/report.ts';
import { metricNames } from './core/sample.ts';

const pageAt = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
/** The pages that show results. */
export const resultPages: readonly string[] = [
  pageAt('../docs/performance.md'),
  pageAt('../docs/operating/sizing.md'),
  pageAt('../README.md'),
  pageAt('results/README.md'),
];

/** The fields of a result file that the pages use. */
const storedSchema = z.object({
  measuredAt: z.string(),
  options: z.object({ rounds: z.number(), seconds: z.number() }),
  machine: z.object({
    cpu: z.string(),
    cores: z.number(),
    memoryGiB: z.number(),
    syncMs: z.number(),
    versions: z.object({ mysql: z.string(), node: z.string() }),
  }),
  samples: z.array(
    z.object({
      contender: z.string(),
      round: z.number(),
      measure: z.string(),
      x: z.number(),
      metrics: z.partialRecord(z.enum(metricNames), z.number()),
      distribution: z.array(z.tuple([z.number(), z.number()])),
      slices: z.array(z.partialRecord(z.enum(metricNames), z.number())).optional(),
    }),
  ),
});
type Stored = z.infer<typeof storedSchema>;

export async function updatePages(directory: string): Promise<void> {
  for (const path of resultPages) await writeFile(path, await pageWithResults(path, directory));
}

/** The page with the results of this directory between its markers, those of earlier runs too. */
export async function pageWithResults(path: string, directory: string): Promise<string> {
  const results = new Map<string, Stored>();
  for (const name of comparisons.keys()) {
    const stored = await readStored(join(directory, `${name}.json`));
    if (stored !== null) results.set(name, stored);
  }
  let page = await readFile(path, 'utf8');
  const shown = pageTables.filter(({ name }) => page.includes(`<!-- ${name} -->`));
  for (const { name, comparison, beside = '', make } of shown) {
    const table = make([comparison, beside].flatMap((one) => results.get(one)?.samples ?? []));
    const text = table.rows.length === 0 ? 'Not measured.' : markdownTable(table);
    page = replaceSection(page, name, text);
  }
  const runs = [...results].filter(([name]) => shown.some(({ comparison }) => comparison === name));
  return replaceSection(page, 'runs', markdownTable(runTable(new Map(runs))));
}

async function readStored(path: string): Promise<Stored | null> {
  try {
    return storedSchema.parse(JSON.parse(await readFile(path, 'utf8')));
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw thrown;
  }
}

/** Comparisons that were measured under the same conditions share a row. */
function runTable(results: ReadonlyMap<string, Stored>): Table {
  const runs = Map.groupBy(results, ([, stored]) => conditionsOf(stored).join('\n'));
  return {
    headers: ['comparison', 'date', 'machine', 'one synced write', 'MySQL', 'Node.js', 'rounds'],
    rows: [...runs].map(([conditions, same]) => [
      same.map(([name]) => name).join(', '),
      ...conditions.split('\n'),
    ]),
  };
}

function conditionsOf({ measuredAt, options, machine }: Stored): readonly string[] {
  return [
    measuredAt.slice(0, 10),
    `${machine.cpu}, ${machine.cores} cores, ${machine.memoryGiB} GiB`,
    `${machine.syncMs} ms`,
    machine.versions.mysql,
    machine.versions.node,
    `${options.rounds} of ${options.seconds} s`,
  ];
}
