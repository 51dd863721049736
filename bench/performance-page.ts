import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { comparisons } from './comparisons/registry.ts';
import { codeText } from './core/measured-code.ts';
import { replaceSection } from './core/page-section.ts';
import { comparisonsOf, type PageTable, tablesOn } from './core/page-tables.ts';
import { markdownTable, type Table } from './core/report.ts';
import { notMeasured, resultPagePaths } from './core/result-pages.ts';
import { readResult, type StoredResult } from './stored-results.ts';

/** The pages that show results. */
export const resultPages: readonly string[] = resultPagePaths.map((path) =>
  join(dirname(import.meta.dirname), path),
);

type Results = ReadonlyMap<string, StoredResult>;

export async function updatePages(directory: string): Promise<void> {
  for (const path of resultPages) await writeFile(path, await pageWithResults(path, directory));
}

/** The page with the results of this directory between its markers, those of earlier runs too. */
export async function pageWithResults(path: string, directory: string): Promise<string> {
  const results = new Map<string, StoredResult>();
  for (const name of comparisons.keys()) {
    const stored = await readResult(directory, name);
    if (stored !== null) results.set(name, stored);
  }
  let page = await readFile(path, 'utf8');
  const shown = tablesOn(page);
  for (const table of shown) page = replaceSection(page, table.name, tableText(table, results));
  const runs = [...results].filter(([name]) => shown.some(({ comparison }) => comparison === name));
  return replaceSection(page, 'runs', markdownTable(runTable(new Map(runs))));
}

/** The table, and below it the code that it has measured. */
function tableText(pageTable: PageTable, results: Results): string {
  const own = results.get(pageTable.comparison);
  if (own === undefined) return notMeasured;
  const used = comparisonsOf(pageTable).flatMap((name) => results.get(name) ?? []);
  const samples = used.flatMap((result) => result.samples);
  const table = pageTable.make(samples, own.earlierVersion);
  if (table.rows.length === 0) return notMeasured;
  const codes = [...new Set(used.map(({ binraft }) => codeText(binraft)))].join(' and ');
  const note = pageTable.note?.(samples, own.earlierVersion);
  return `${markdownTable(table)}\n\nMeasured with ${codes}.${note === undefined ? '' : ` ${note}`}`;
}

/** Comparisons that were measured under the same conditions share a row. */
function runTable(results: Results): Table {
  const runs = Map.groupBy(results, ([, stored]) => conditionsOf(stored).join('\n'));
  return {
    headers: [
      'comparison',
      'commit',
      'date',
      'machine',
      'one synced write',
      'MySQL',
      'Node.js',
      'rounds',
    ],
    rows: [...runs].map(([conditions, same]) => [
      same.map(([name]) => name).join(', '),
      ...conditions.split('\n'),
    ]),
  };
}

function conditionsOf({ binraft, measuredAt, options, machine }: StoredResult): readonly string[] {
  return [
    binraft.commit ?? 'unknown',
    measuredAt.slice(0, 10),
    `${machine.cpu}, ${machine.cores} cores, ${machine.memoryGiB} GiB`,
    `${machine.syncMs} ms`,
    machine.versions.mysql,
    machine.versions.node,
    `${options.rounds} of ${options.seconds} s`,
  ];
}
