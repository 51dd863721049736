import type { Clock } from '../../base/clock.ts';
import type { TakeNextSignal } from '../node/run-node.ts';
import { ancestorsUpToNpm, isUnderNohup, readProcess } from './starter.ts';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/**
 * Under npm, one Ctrl-C arrives twice: from the terminal, and forwarded by npm. So does the signal
 * of timeout(1). A repetition within this time is ignored.
 */
const echoMs = 1000;
const pollIntervalMs = 500;

/**
 * Runs `action`, and stops it gracefully by aborting its signal: at the first SIGINT, SIGTERM or
 * SIGHUP, or when the npm that ran this program is gone. A second signal ends the process, unless
 * the action takes it with `takeNextSignal`. Under nohup, both SIGHUP and the end of npm, which
 * SIGHUP kills, are ignored.
 */
export async function untilStopped(
  clock: Clock,
  action: (signal: AbortSignal, takeNextSignal: TakeNextSignal) => Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  const livesOn = isUnderNohup(process.pid, readProcess);
  const takeNextSignal = stopGracefully(stop, { clock, livesOn });
  const stopPolling = livesOn ? () => undefined : onStarterGone(clock, () => stop.abort());
  try {
    await action(stop.signal, takeNextSignal);
  } finally {
    stopPolling();
  }
}

function stopGracefully(
  stop: AbortController,
  { clock, livesOn }: { readonly clock: Clock; readonly livesOn: boolean },
): TakeNextSignal {
  let latestMs: number | null = null;
  let taker: (() => void) | null = null;
  const onSignal = (name: NodeJS.Signals): void => {
    if (name === 'SIGHUP' && livesOn) return;
    const nowMs = clock.monotonicMs();
    latestMs ??= nowMs;
    stop.abort();
    if (nowMs - latestMs < echoMs) return;
    if (taker !== null) {
      const take = taker;
      [taker, latestMs] = [null, nowMs];
      take();
      return;
    }
    for (const each of signals) process.off(each, onSignal);
    process.kill(process.pid, name);
  };
  for (const each of signals) process.on(each, onSignal);
  return (callback) => {
    taker = callback;
    return () => {
      taker = null;
    };
  };
}

/** Calls back, perhaps more than once, when a process between npm and this one has ended. */
function onStarterGone(clock: Clock, callback: () => void): () => void {
  const line = (): string => ancestorsUpToNpm(process.pid, readProcess).join();
  const atStart = line();
  if (atStart === '') return () => undefined;
  return clock.every(pollIntervalMs, () => {
    try {
      if (line() !== atStart) callback();
    } catch {
      // No file can be opened at the moment, which says nothing about npm.
    }
  });
}
