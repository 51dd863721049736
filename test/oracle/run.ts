import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import { renderTable } from '../../cli/text/table.ts';
import { createTerminal } from '../../cli/text/terminal.ts';
import { chooseMysql } from '../run/other-mysql.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { ReleasedProgram } from '../support/released-program.ts';
import { type CaseRunner, successCount, type Verdict } from './case-runner.ts';
import { caseFamilies } from './generator/cases.ts';
import { Oracle } from './oracle.ts';
import {
  type CaseId,
  endingOf,
  familyOf,
  renderCounterexample,
  runCase,
  shrink,
  shrinkOnStock,
} from './search.ts';
import { StockReplica } from './stock-replica.ts';

const usage = `npm run test:oracle -- [options]

Runs generated SQL on a cluster and on a plain MySQL server, and compares their answers and data.
Compares the primary with its replicas, with a restore from the log and with the change stream.
Shrinks what differs to a few statements. A stopped applier and a repair are finds too.

  --minutes N          start new cases for this long (default: 5)
  --seed N             generate the same cases as an earlier run (default: a random seed)
  --case N             run only this case of the seed; may be given several times
  --family NAME        run only the cases of this family; may be given several times. There are:
                       ${[...new Set(caseFamilies.map(({ name }) => name))].join(', ')}
  --release COMMIT     test this commit of binraft, from 0.7.0 on, instead of the working tree
  --mysql VERSION      test this series of MySQL, such as 8.4, or the mysqld at this path.
                       Several share the minutes; "usual" is that of the other tests: usual,8.4
  --stock              test a stock MySQL replica instead of binraft
  --shrink-on-stock    shrink against a stock replica first: much faster, if it has the fault too
  --keep-going         go on after a find, and report the first find of each kind
  --shrink-seconds N   shrink each find for at most this long (default: 300)
  --kind TEXT          report only finds whose kind contains this text; may be given several times
  --base-port N        the cluster's first port (default: ${basePortOf('oracle')})

Exit status: 0 nothing was found; 1 something was found; 2 wrong usage.`;

interface Options {
  readonly minutes: number;
  readonly seed: number;
  readonly caseNumbers: readonly number[];
  readonly families: readonly string[];
  readonly release: string | undefined;
  readonly mysqls: readonly string[];
  readonly testsStock: boolean;
  readonly shrinksOnStock: boolean;
  readonly keepsGoing: boolean;
  readonly shrinkSeconds: number;
  readonly kinds: readonly string[];
  readonly basePort: number;
}

const usualMysql = 'usual';
const terminal = createTerminal(process.stdout, { noColor: process.env['NO_COLOR'] !== undefined });
const totals = { cases: 0, fullyCompared: 0, statements: 0, succeeded: 0 };
const endingCounts = { none: 0, kill: 0, restore: 0 };
/** The numbers of the cases that showed each kind of find. */
const casesByKind = new Map<string, number[]>();
const casesByRefusal = new Map<string, number[]>();
const casesByLimit = new Map<string, number[]>();

process.exitCode = await main();

async function main(): Promise<number> {
  const options = readOptions();
  if (options === null) return 2;
  if (options.mysqls.length > 1) return await searchEach(options);
  const [mysql = usualMysql] = options.mysqls;
  if (mysql !== usualMysql) await chooseMysql(mysql);
  using release = options.release === undefined ? null : new ReleasedProgram(options.release);
  terminal.line(`Seed ${options.seed}. Starting the servers.`);
  await using runner = options.testsStock
    ? await StockReplica.start()
    : await Oracle.start({
        basePort: options.basePort,
        ...(release !== null && { main: release.main }),
      });
  await using stock = options.shrinksOnStock ? await StockReplica.start() : null;
  const isInterrupted = watchInterrupt();
  for (const { number, share } of schedule(options)) {
    await tryCase(runner, stock, { seed: options.seed, number }, options);
    const counts = `${totals.cases} cases, ${totals.statements} statements`;
    terminal.progress('searching', share(), `  ${counts}, ${casesByKind.size} kinds of finds`);
    if (isInterrupted() || (casesByKind.size > 0 && !options.keepsGoing)) break;
  }
  printSummary(options);
  return casesByKind.size === 0 ? 0 : 1;
}

/** Each MySQL gets a process of its own, because a process finds its MySQL only once. */
async function searchEach({ mysqls, minutes }: Options): Promise<number> {
  const isInterrupted = watchInterrupt();
  const failed: string[] = [];
  for (const mysql of mysqls) {
    if (isInterrupted()) break;
    const own = ['--mysql', mysql, '--minutes', (minutes / mysqls.length).toFixed(3)];
    const child = spawn(process.execPath, [...process.argv.slice(1), ...own], { stdio: 'inherit' });
    const [status] = await once(child, 'exit');
    if (status !== 0) failed.push(mysql);
  }
  for (const mysql of failed) terminal.line(`The search failed with --mysql ${mysql}.`);
  return failed.length === 0 ? 0 : 1;
}

/** The cases to run, each with the share of the run that is over after it. */
function* schedule(options: Options): Generator<{ number: number; share: () => number }> {
  const { caseNumbers, families, minutes, seed } = options;
  for (const [done, number] of caseNumbers.entries())
    yield { number, share: () => (done + 1) / caseNumbers.length };
  if (caseNumbers.length > 0) return;
  const start = performance.now();
  const share = (): number => (performance.now() - start) / (minutes * 60_000);
  for (let number = 1; share() < 1; number += 1)
    if (families.length === 0 || families.includes(familyOf({ seed, number }).name))
      yield { number, share };
}

async function tryCase(
  runner: CaseRunner,
  stock: CaseRunner | null,
  id: CaseId,
  options: Options,
): Promise<void> {
  const verdict = await runCase(runner, id);
  count(verdict);
  if (!options.testsStock) endingCounts[endingOf(id)] += 1;
  for (const { kind } of verdict.documented) casesByLimit.getOrInsert(kind, []).push(id.number);
  for (const { kind } of verdict.refusals) casesByRefusal.getOrInsert(kind, []).push(id.number);
  const wanted = verdict.finds.filter(({ kind }) =>
    options.kinds.some((text) => kind.includes(text)),
  );
  // The finds of one case usually have one cause, so only one of them is shrunk.
  const find = wanted.find(({ kind }) => !casesByKind.has(kind) || options.caseNumbers.length > 0);
  for (const { kind } of wanted) casesByKind.getOrInsert(kind, []).push(id.number);
  if (find === undefined) return;
  terminal.line(`Case ${id.number}: ${find.kind}. Shrinking.`);
  const found = { id, find, statements: verdict.statements };
  const limitMs = options.shrinkSeconds * 1000;
  const quick = stock && (await shrinkOnStock({ stock, cluster: runner }, id, limitMs));
  const smallest = quick ?? (await shrink(runner, found, limitMs));
  terminal.line(`\n${renderCounterexample(smallest)}\n`);
}

function count(verdict: Verdict): void {
  const { statements, isFullyCompared } = verdict;
  totals.cases += 1;
  totals.fullyCompared += isFullyCompared ? 1 : 0;
  totals.statements += statements.length;
  totals.succeeded += successCount(verdict);
}

function printSummary({ seed }: Options): void {
  terminal.line(
    `\nSeed ${seed}: ${totals.cases} cases, of which ${totals.fullyCompared} were compared with the plain server to their end.
${totals.statements} statements, of which ${totals.succeeded} succeeded.
${endingCounts.kill} cases ended with a kill of the primary, and ${endingCounts.restore} with the commands backup and restore.\n`,
  );
  printKinds('refusal', casesByRefusal);
  printKinds('delay, or fault of a plain MySQL', casesByLimit);
  printKinds('kind of find', casesByKind);
  if (casesByKind.size === 0) terminal.line('Nothing was found.');
}

function printKinds(heading: string, cases: ReadonlyMap<string, readonly number[]>): void {
  if (cases.size === 0) return;
  const rows = [...cases].map(([kind, numbers]) => [
    kind,
    String(numbers.length),
    numbers.slice(0, 5).join(' '),
  ]);
  const colours = terminal.hasColours;
  terminal.line(`${renderTable([heading, 'cases', 'the first cases'], rows, { colours })}\n`);
}

/** The first SIGINT or SIGTERM ends the run after the current case, with its summary. */
function watchInterrupt(): () => boolean {
  let isInterrupted = false;
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.once(signal, () => {
      isInterrupted = true;
    });
  return () => isInterrupted;
}

/** Null after the usage was printed. */
function readOptions(): Options | null {
  try {
    const { values } = parseArgs({
      options: {
        minutes: { type: 'string', default: '5' },
        seed: { type: 'string', default: String(randomInt(1_000_000)) },
        case: { type: 'string', multiple: true, default: [] },
        family: { type: 'string', multiple: true, default: [] },
        release: { type: 'string' },
        mysql: { type: 'string', default: usualMysql },
        stock: { type: 'boolean', default: false },
        'shrink-on-stock': { type: 'boolean', default: false },
        'keep-going': { type: 'boolean', default: false },
        'shrink-seconds': { type: 'string', default: '300' },
        kind: { type: 'string', multiple: true, default: [''] },
        'base-port': { type: 'string', default: String(basePortOf('oracle')) },
        help: { type: 'boolean', default: false },
      },
    });
    if (values.help) throw new Error('');
    const unknown = values.family.find((one) => caseFamilies.every(({ name }) => name !== one));
    if (unknown !== undefined) throw new Error(`there is no family "${unknown}"`);
    return {
      minutes: numberOf('minutes', values.minutes),
      seed: numberOf('seed', values.seed),
      caseNumbers: values.case.map((text) => numberOf('case', text)),
      families: values.family,
      release: values.release,
      mysqls: values.mysql.split(','),
      testsStock: values.stock,
      shrinksOnStock: values['shrink-on-stock'],
      keepsGoing: values['keep-going'],
      shrinkSeconds: numberOf('shrink-seconds', values['shrink-seconds']),
      kinds: values.kind,
      basePort: numberOf('base-port', values['base-port']),
    };
  } catch (thrown) {
    process.stderr.write(`${messageOf(thrown)}\n${usage}\n`);
    return null;
  }
}

function numberOf(option: string, text: string): number {
  if (!/^\d+(?:\.\d+)?$/.test(text)) throw new Error(`--${option} needs a number, not "${text}"`);
  return Number(text);
}
