import type { Clock } from '../../base/clock.ts';
import type { Terminal } from '../text/terminal.ts';

/** The environment that `main.ts` gives to every command. */
export interface CommandShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** Sets the exit status of a command that ends without an error. The default is 0. */
  end(exitStatus: number): void;
}
