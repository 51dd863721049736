import { Option } from 'commander';
import { warmUpMs } from '../../../node/cluster/warm-up.ts';
import { wholeNumber } from './numbers.ts';

export interface WarmArguments {
  readonly warmSeconds: number;
}

/** The option of the commands that move the primary. */
export function warmOption(): Option {
  return new Option('--warm-seconds <seconds>', "how long to warm the new primary's cache, at most")
    .argParser(wholeNumber)
    .default(warmUpMs / 1000);
}
