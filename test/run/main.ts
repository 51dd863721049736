import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { lastRelease } from '../../bench/core/last-release.ts';
import { LastPassedFile, lastPassedPath } from './last-passed-file.ts';
import { type RunOptions, tierCommand } from './options.ts';
import { chooseMysql } from './other-mysql.ts';
import { PassedParts } from './passed-parts.ts';
import { runTestPlan } from './run-plan.ts';
import { summaryText } from './summary.ts';
import {
  gateAfter,
  nameOf,
  type Part,
  partsAbout,
  partsOfShard,
  stagesOf,
  tiers,
} from './tiers.ts';

// `npm test`, `test:full`, `test:long` and `test:gate`. The first argument names the script.

const longNames = tiers['test:long'].map(nameOf);
const lastPassed = new LastPassedFile(process.cwd(), longNames);
const scripts: Readonly<Record<string, readonly Part[]>> = {
  ...tiers,
  'test:gate': gateAfter(lastPassed.readAt(lastRelease.commit)),
};
const [script = '', ...args] = process.argv.slice(2);
const command = tierCommand(`npm run ${script} --`).parse(args, { from: 'user' });
const options = command.opts<RunOptions>();
const chosen = selectParts(scripts[script] ?? command.error(`error: there is no tier '${script}'`));
const directory = resolve('test-results');
const mysql = options.mysql ?? (process.env['BINRAFT_MYSQLD'] || 'default');
const passed = new PassedParts(join(directory, 'passed', encodeURIComponent(`${script}-${mysql}`)));
const parts = chosen.filter(
  (part) => !options.continue || passed.passedAtMs(nameOf(part)) === null,
);

if (options.list) {
  for (const part of parts) process.stdout.write(`${nameOf(part)}\n`);
} else {
  if (options.deadlineScale) process.env['BINRAFT_TEST_DEADLINE_SCALE'] = options.deadlineScale;
  if (options.mysql !== undefined) await useMysql(options.mysql);
  for (const part of parts) passed.delete(nameOf(part));
  reportEarlierPasses();
  mkdirSync(directory, { recursive: true });
  const result = await runTestPlan(stagesOf(parts), {
    directory,
    passed,
    isCi: process.env['CI'] === 'true',
    onBegin: beginPart,
  });
  process.stdout.write(summaryText(result));
  process.exitCode = result.stages.some(({ failed }) => failed.length > 0) ? 1 : 0;
}

function selectParts(all: readonly Part[]): readonly Part[] {
  const about = (subject: string): readonly Part[] => {
    const found = partsAbout(all, subject);
    if (found.length === 0) command.error(`error: no part is about '${subject}'; see --list`);
    return found;
  };
  const named = command.args.length === 0 ? all : command.args.flatMap(about);
  const leftOut = (options.without ?? []).flatMap(about);
  const wanted = all.filter((part) => named.includes(part) && !leftOut.includes(part));
  const selected = options.shard === undefined ? wanted : partsOfShard(wanted, options.shard);
  if (selected.length === 0) command.error('error: this shard is empty; use fewer shards');
  return selected;
}

/** A pass outlives changes of the code, so the reader must see how old it is. */
function reportEarlierPasses(): void {
  const timesMs = chosen.flatMap((part) => passed.passedAtMs(nameOf(part)) ?? []);
  if (timesMs.length === 0) return;
  const since = new Date(Math.min(...timesMs)).toISOString();
  process.stdout.write(
    `${timesMs.length} of ${chosen.length} parts have passed since ${since}, and are left out.\n`,
  );
}

function beginPart(name: string): (wallMs: number) => void {
  const isUsualRun = mysql === 'default' && options.deadlineScale === undefined;
  if (!isUsualRun || !longNames.includes(name)) return () => undefined;
  const record = lastPassed.begin(name);
  return (wallMs) => {
    const note = record(wallMs) ? 'is recorded' : 'ran on a changed checkout, and is not recorded';
    process.stdout.write(`\nThe pass of ${name} ${note} in ${lastPassedPath}.\n`);
  };
}

async function useMysql(which: string): Promise<void> {
  try {
    await chooseMysql(which);
  } catch (thrown) {
    command.error(`error: --mysql ${which}: ${messageOf(thrown)}`);
  }
}
