import { writeFileSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { assertNever } from '../../base/assert.ts';
import { messageOf } from '../../base/errors.ts';
import { checkHistory, checkLimits } from '../check-history/check-history.ts';
import { HistoryFileError, HistoryModelError } from '../check-history/errors.ts';
import type { HistoryValue } from '../check-history/history.ts';
import { modelNames } from '../check-history/models/registry.ts';
import {
  type HistoryFormat,
  historyFormats,
  readHistory,
  readValue,
} from '../check-history/parse/read-history.ts';
import { withTextFile } from '../check-history/parse/text-file.ts';
import { htmlReport } from '../check-history/report/html-report.ts';
import { jsonReport } from '../check-history/report/json-report.ts';
import type { Report } from '../check-history/report/report.ts';
import { textReport } from '../check-history/report/text-report.ts';
import type { Verdict } from '../check-history/verdict.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { exitUsage, reportError } from '../shell/report-error.ts';
import type { Terminal } from '../text/terminal.ts';

interface CheckHistoryArguments {
  readonly model?: string;
  readonly consistency?: string;
  readonly format?: HistoryFormat;
  readonly html?: string;
  readonly json: boolean;
  readonly initial?: string;
  readonly total?: string;
  readonly steps?: string;
}

/**
 * Exit status 1 means only that the history is invalid: every failure of the command exits with 2.
 */
export function addCheckHistory(program: Command, { terminal, end }: CommandShell): void {
  program
    .command('check-history')
    .description(
      'check a Jepsen-style history; exit status 0: valid, 1: not valid, 2: unreadable or undecided',
    )
    .argument('<file>', 'operations as EDN, a JSON array, or JSON lines')
    .addOption(
      new Option('--model <model>', 'model to check against (default: detected)').choices(
        modelNames,
      ),
    )
    .option(
      '--consistency <level>',
      'level to check, for list-append and set-full (default: the strictest)',
    )
    .addOption(
      new Option('--format <format>', 'format of the file (default: detected)').choices(
        historyFormats,
      ),
    )
    .option('--initial <value>', 'value of a register before the first write (default: nil)')
    .option('--total <number>', 'sum of all accounts of a bank (default: as first read)')
    .option(
      '--steps <number>',
      'steps of a search before it gives up (default: 4e8, about a minute)',
    )
    .option('--html <file>', 'write a page with a timeline')
    .option('--json', 'print the verdict as JSON', false)
    .action(async (file: string, options: CheckHistoryArguments) => {
      try {
        end(await runCheckHistory(file, options, terminal));
      } catch (thrown) {
        reportError(thrown);
        end(exitUsage);
      }
    });
}

/**
 * `binraft check-history FILE`: prints the verdict. Returns 0 (valid), 1 (invalid) or 2
 * (undecided).
 */
async function runCheckHistory(
  file: string,
  options: CheckHistoryArguments,
  terminal: Terminal,
): Promise<number> {
  const history = withTextFile(file, (source) =>
    readHistory(source, { format: options.format ?? null, name: file }),
  );
  const checked = await checkHistory(history, {
    model: options.model ?? null,
    consistency: options.consistency ?? null,
    initial: options.initial === undefined ? undefined : readOption('initial', options.initial),
    total: options.total === undefined ? undefined : readTotal(options.total),
    limits: { ...checkLimits, stepsMax: readSteps(options.steps) },
  });
  const report: Report = { file, history, ...checked };
  const { hasColours } = terminal;
  terminal.line(options.json ? jsonReport(report) : textReport(report, { hasColours }));
  if (options.html !== undefined) writePage(options.html, report);
  return exitStatusOf(report.verdict);
}

function exitStatusOf(verdict: Verdict): number {
  switch (verdict.kind) {
    case 'valid':
      return 0;
    case 'invalid':
      return 1;
    case 'undecided':
      return 2;
    default:
      return assertNever(verdict);
  }
}

function writePage(path: string, report: Report): void {
  try {
    writeFileSync(path, htmlReport(report));
  } catch (cause) {
    throw new HistoryFileError(`cannot write ${path}: ${messageOf(cause)}`, cause);
  }
}

function readTotal(text: string): number | bigint {
  const value = readOption('total', text);
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number' && Number.isInteger(value)) return value;
  throw new HistoryModelError(`--total is a whole number, not ${text}`);
}

function readSteps(text: string | undefined): number {
  if (text === undefined) return checkLimits.stepsMax;
  const steps = Number(text);
  if (Number.isSafeInteger(steps) && steps > 0) return steps;
  throw new HistoryModelError(`--steps is a whole number above 0, not ${text}`);
}

function readOption(option: string, text: string): HistoryValue {
  try {
    return readValue(text);
  } catch (cause) {
    throw new HistoryModelError(`--${option} is a value as EDN writes it: ${messageOf(cause)}`);
  }
}
