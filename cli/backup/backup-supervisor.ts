import { spawn } from 'node:child_process';
import type { Clock } from '../../base/clock.ts';
import { after } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { programPath } from '../../base/program-path.ts';
import { passOnErrors } from '../../base/queued-output.ts';
import { RestartDelay } from '../../base/restart-delay.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { isWitness } from '../../node/config/own-member.ts';
import type { ChildMessage } from '../up/node-child.ts';

/** A backup that is killed loses nothing, but its lease must then run out. */
const stopDeadlineMs = scaledDeadline(5000);

interface SupervisorOptions {
  readonly config: NodeConfig;
  readonly configFile: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Keeps `cli/backup-process.ts` running until it is disposed of. Every node with the setting does
 * so: one process gets the lease, and the others wait for it. Null if this node runs no backup.
 */
export function superviseBackup(options: SupervisorOptions): AsyncDisposable | null {
  const { config, clock, logger } = options;
  if (config.backup === null || isWitness(config)) return null;
  const stop = new AbortController();
  const { signal } = stop;
  const supervise = async (): Promise<void> => {
    const pause = new RestartDelay();
    while (!signal.aborted) {
      const begunMs = clock.monotonicMs();
      // `spawn` throws some errors, such as ENOMEM, instead of emitting them.
      await runProcess(options, signal).catch((thrown: unknown) =>
        logger.error('backup-failed', { code: 'INTERNAL', message: messageOf(thrown) }),
      );
      await clock
        .delay(pause.after(clock.monotonicMs() - begunMs), { signal })
        .catch(() => undefined);
    }
  };
  const over = supervise();
  return {
    [Symbol.asyncDispose]: async () => {
      stop.abort();
      await over;
    },
  };
}

async function runProcess(
  { config, configFile, clock, logger }: SupervisorOptions,
  signal: AbortSignal,
): Promise<void> {
  const program = programPath(import.meta.url, '../backup-process');
  const child = spawn(process.execPath, [program, configFile, JSON.stringify(config.backup)], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  passOnErrors(child);
  child.on('message', (message: ChildMessage) => {
    if (message.kind === 'progress') logger.info('backup', { text: message.text });
    if (message.kind === 'fatal')
      logger.error('backup-failed', { code: message.code, message: message.message });
  });
  let cancelKill = (): void => undefined;
  const end = (): void => {
    child.kill('SIGTERM');
    cancelKill = after(clock, stopDeadlineMs, () => child.kill('SIGKILL'));
  };
  signal.addEventListener('abort', end);
  await new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
    child.on('error', ({ message }) => {
      logger.error('backup-failed', { code: 'INTERNAL', message });
      if (child.pid === undefined) resolve();
    });
  });
  signal.removeEventListener('abort', end);
  cancelKill();
}
