import { Command, InvalidArgumentError } from 'commander';
import { isDeadlineScale } from '../../base/deadline.ts';

export interface Shard {
  /** Shards are numbered from 1 to `count`. */
  readonly number: number;
  readonly count: number;
}

export interface RunOptions {
  readonly without?: readonly string[];
  readonly shard?: Shard;
  readonly mysql?: string;
  readonly deadlineScale?: string;
  readonly continue?: boolean;
  readonly list?: boolean;
}

/** The command line that all tiers share. Wrong arguments end the process with status 2. */
export function tierCommand(name: string): Command {
  return new Command(name)
    .argument('[subject...]', 'run only the parts that have one of these words in their names')
    .option('--without <subject...>', 'leave out the parts with one of these words')
    .option('--shard <n/m>', 'run the n-th of m shares of the parts', parseShard)
    .option('--mysql <which>', 'the path of a mysqld, or a series to fetch from conda-forge (8.4)')
    .option(
      '--deadline-scale <n>',
      'multiply the deadlines of test clusters (default: 4)',
      parseScale,
    )
    .option('--continue', 'leave out the parts whose last run with this MySQL has passed')
    .option('--list', 'print the names of the parts, and run nothing')
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
}

function parseShard(text: string): Shard {
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (number < 1 || number > count)
    throw new InvalidArgumentError('Give n/m with n from 1 to m, such as 2/6.');
  return { number, count };
}

function parseScale(text: string): string {
  if (!isDeadlineScale(text)) throw new InvalidArgumentError('Give a whole number from 1 to 10.');
  return text;
}
