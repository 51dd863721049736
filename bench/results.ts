import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { renderCharts } from './charts.ts';
import type { ComparisonOptions } from './comparisons/comparison.ts';
import { evaluateBars, type Verdict } from './core/bars.ts';
import type { ComparisonPlan } from './core/comparison.ts';
import type { MeasuredCode } from './core/measured-code.ts';
import { barTable, summaryTables } from './core/report.ts';
import { settingDifferences } from './core/settings.ts';
import type { MachineReport } from './machine.ts';
import type { ClusterReport } from './own-cluster.ts';
import type { ComparisonResult } from './runner.ts';

export interface ResultFile {
  readonly comparison: ComparisonPlan;
  readonly result: ComparisonResult;
  /** Null for a cluster that the benchmark has not started. */
  readonly binraft: MeasuredCode | null;
  readonly machine: MachineReport | ClusterReport;
  readonly options: Omit<
    ComparisonOptions,
    'events' | 'recoveryRounds' | 'isLoopbackOnly' | 'isQuick'
  >;
  /** ISO 8601. */
  readonly measuredAt: string;
}

/** Writes `<name>.json` and the charts of a comparison, in place of earlier ones. */
export async function writeResults(
  directory: string,
  file: ResultFile,
): Promise<readonly Verdict[]> {
  const { comparison, result } = file;
  const verdicts = evaluateBars(comparison.bars, result.samples);
  await mkdir(directory, { recursive: true });
  await removeEarlier(directory, comparison.name);
  for (const { fileName, content } of renderCharts(comparison, result.samples)) {
    await writeFile(join(directory, fileName), content);
  }
  await writeFile(join(directory, `${comparison.name}.json`), jsonOf(file, verdicts));
  return verdicts;
}

/** A line per sample, so that a difference of two runs can be read. */
function jsonOf(file: ResultFile, verdicts: readonly Verdict[]): string {
  const { comparison, result, binraft, machine, options, measuredAt } = file;
  const head = {
    comparison: comparison.name,
    measuredAt,
    binraft,
    options,
    machine,
    contenders: comparison.contenders.map(({ name, title }) => ({ name, title })),
    settings: settingDifferences(
      comparison.contenders.flatMap(({ name }) => {
        const settings = result.settings.get(name);
        return settings === undefined ? [] : [{ name, settings }];
      }),
    ),
    summary: summaryTables(comparison, result.samples),
    bars: barTable(verdicts).rows,
    notes: result.notes,
    failures: result.failures,
  };
  const samples = result.samples.map((sample) => `    ${JSON.stringify(sample)}`);
  const begin = JSON.stringify(head, null, 2).replace(/\n\}$/, '');
  return `${begin},\n  "samples": [\n${samples.join(',\n')}\n  ]\n}\n`;
}

async function removeEarlier(directory: string, name: string): Promise<void> {
  for (const file of await readdir(directory)) {
    if (file.startsWith(`${name}-`) && file.endsWith('.svg')) await rm(join(directory, file));
  }
}
