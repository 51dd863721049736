import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import { changedFiles, headCommit } from '../../bench/checkout.ts';
import { codeText } from '../../bench/core/measured-code.ts';
import { replaceSection } from '../../bench/core/page-section.ts';
import { packageVersion } from '../../node/version.ts';
import { startGuard } from '../faults/site/guard.ts';
import { ownIdentity } from '../faults/site/run-identity.ts';
import { shareCompileCache } from '../support/compile-cache.ts';
import { canMountVolumes } from '../support/volume.ts';
import type { Day } from './day.ts';
import { allDays } from './days/all.ts';
import { type DayReport, runDay } from './run-day.ts';
import { type Pair, startPair } from './systems/pair.ts';
import { badDaysPage, type DayResult, withResults } from './table.ts';
import { faultsOf, seconds, verdictOf } from './verdict.ts';

const usage = `npm run test:bad-days -- [DAY…]

Runs each day on a plain MySQL and on a cluster, and compares what their clients notice. It needs
root. Without names, all days run, and their results replace the table in ${badDaysPage}.

Days: ${allDays.map(({ name }) => name).join(', ')}

Exit status: 0 all days passed; 1 a day failed; 2 wrong usage, or not root.`;

const root = join(import.meta.dirname, '../..');

const names = readArguments();
const days = names.length === 0 ? allDays : names.map(dayNamed);
if (!canMountVolumes()) refuse('This program mounts volumes, so it needs root and loop devices.');
shareCompileCache();

const dismissGuard = startGuard(ownIdentity());
const commit = await headCommit(root);
const wasChanged = await isChanged();
const results: DayResult[] = [];
const failed: string[] = [];
for (const [setup, waiting] of Map.groupBy(days, (day) => day.setup)) {
  while (waiting.length > 0) {
    print('\nStarting a plain MySQL and a cluster.');
    await using pair = await startPair(setup);
    for (let day = waiting.shift(); day !== undefined; day = waiting.shift()) {
      if ((await compare(day, pair)) === 'broken') break;
    }
  }
}
dismissGuard();
if (names.length === 0 && results.length === days.length) await writeTable();
print(`\n${days.length - failed.length} passed, ${failed.length} failed ${failed.join(' ')}`);
// Trouble that has timed out may still be waiting for something.
process.exit(failed.length > 0 ? 1 : 0);

/** Runs a day on both systems, and says whether the next day can use them. */
async function compare(day: Day, pair: Pair): Promise<'usable' | 'broken'> {
  print(`\n## ${day.name}, at ${new Date().toISOString()}`);
  try {
    const onPlain = runDay(day, pair.plain);
    if (day.isHeavy) await onPlain;
    const [plain, binraft] = await Promise.all([onPlain, runDay(day, pair.binraft)]);
    printReport('plain', plain);
    printReport('binraft', binraft);
    const verdict = verdictOf({ plain, binraft }, day);
    if (verdict.kind === 'failed') fail(day, pair, verdict.reasons);
    else print([verdict.kind, ...verdict.reasons].join(': '));
    results.push({ name: day.name, plain, binraft, verdict });
    return [plain, binraft].flatMap(faultsOf).length === 0 ? 'usable' : 'broken';
  } catch (thrown) {
    fail(day, pair, [`the day could not be run: ${messageOf(thrown)}`]);
    return 'broken';
  }
}

async function isChanged(): Promise<boolean> {
  return commit === null || (await changedFiles(root, commit)).length > 0;
}

/** Only a whole run writes the table, so that all its rows are from one machine and one commit. */
async function writeTable(): Promise<void> {
  const code = { version: packageVersion, commit, isChanged: wasChanged || (await isChanged()) };
  const path = join(root, badDaysPage);
  const page = withResults(readFileSync(path, 'utf8'), allDays, results);
  writeFileSync(path, replaceSection(page, 'run', `Measured with ${codeText(code)}, in one run.`));
  print(`\nThe table in ${badDaysPage} is rewritten.`);
}

function printReport(name: string, { harm, notes }: DayReport): void {
  const figures = Object.entries(harm).map(
    ([kind, { errors, pauseMs }]) => `${kind} ${errors} / ${seconds(pauseMs)}`,
  );
  print([`${name}, errors / longest pause: ${figures.join(', ')}`, ...notes].join('\n  '));
}

function fail({ name }: Day, pair: Pair, reasons: readonly string[]): void {
  failed.push(name);
  const logs = join('test-results', 'bad-days', name);
  pair.copyLogs(join(root, logs));
  print(`FAILED: ${reasons.join('; ')}\nThe logs are in ${logs}.`);
}

function readArguments(): readonly string[] {
  if (process.argv.includes('--help')) {
    print(usage);
    process.exit(0);
  }
  try {
    return parseArgs({ allowPositionals: true }).positionals;
  } catch (thrown) {
    return refuse(`${messageOf(thrown)}\n${usage}`);
  }
}

function dayNamed(name: string): Day {
  const known = allDays.map((day) => day.name).join(', ');
  return (
    allDays.find((day) => day.name === name) ??
    refuse(`There is no day ${name}. The days are: ${known}`)
  );
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function refuse(line: string): never {
  print(line);
  process.exit(2);
}
