import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { messageOf } from '../../base/errors.ts';
import { ChangesError } from '../../node/changes/errors.ts';
import { createJsonCleaner } from '../text/terminal.ts';
import type { ChangesSink } from './changes-sink.ts';

/**
 * Runs the command `$1` in the shell `$0`, so that the failure of any of its parts counts. `cat`
 * turns Node's socket into a pipe, which a program can open as /dev/stdin, and which keeps what the
 * command has left unread.
 */
const script = `cat | { "$0" -e -o pipefail -c "$1" || exit; [ -z "$(head -c 1)" ] || kill -USR2 $$; }`;
/** The `sh` of Debian 12 and Ubuntu has no `pipefail`. */
const shell = existsSync('/bin/bash') ? '/bin/bash' : '/bin/sh';

interface CommandRun {
  readonly child: ChildProcessByStdio<Writable, null, null>;
  /** Settles when the command has ended: with what went wrong, or with null. */
  readonly fault: Promise<string | null>;
}

/** `--exec`: one run of a command gets all events up to `confirm`. Disposal kills a run. */
export class CommandSink implements ChangesSink {
  readonly #command: string;
  readonly #visible = createJsonCleaner();
  #run: CommandRun | null = null;

  constructor(command: string) {
    this.#command = command;
  }

  async write(lines: Buffer): Promise<void> {
    this.#run ??= start(this.#command);
    const { child, fault } = this.#run;
    const error = await new Promise((resolve) => child.stdin.write(this.#visible(lines), resolve));
    if (error) throw notConfirmed((await fault) ?? unread);
  }

  async confirm(): Promise<void> {
    if (this.#run === null) return;
    this.#run.child.stdin.end();
    const fault = await this.#run.fault;
    if (fault !== null) throw notConfirmed(fault);
    this.#run = null;
  }

  /** The command must not take the end of its input for the end of a transaction. */
  [Symbol.dispose](): void {
    const child = this.#run?.child;
    try {
      if (child?.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // All its processes have ended.
    }
    child?.stdin.destroy();
  }
}

const unread = 'has ended before it had read all events';

/** The run has a process group of its own, so that Ctrl-C lets it finish its batch. */
function start(command: string): CommandRun {
  const child = spawn('/bin/sh', ['-c', script, shell, command], {
    stdio: ['pipe', 'inherit', 'inherit'],
    detached: true,
  });
  child.stdin.on('error', () => undefined);
  const fault = once(child, 'exit').then(
    ([status, signal]) => {
      if (signal !== null) return signal === 'SIGUSR2' ? unread : `was ended by ${signal}`;
      return status === 0 ? null : `has ended with status ${status}`;
    },
    (thrown: unknown) => `cannot be started (${messageOf(thrown)})`,
  );
  return { child, fault };
}

function notConfirmed(fault: string): ChangesError {
  const message = `the command of --exec ${fault}. The cursor has not moved past its batch, so the next run begins with those events`;
  return new ChangesError('CHANGES_NOT_CONFIRMED', message);
}
