import type { SourceState } from '../core/cutover-checks.ts';
import { type RunSql, readValue } from './sql.ts';

/** How the source is made read-only, and the settings that it gets back afterwards. */
export interface SourceFence {
  readonly isPersisted: boolean;
  readonly wasReadOnly: boolean;
  readonly ranEvents: boolean;
}

export function planSourceFence(source: SourceState): SourceFence {
  return {
    isPersisted: source.canPersist,
    wasReadOnly: source.isReadOnly,
    ranEvents: source.runsEvents,
  };
}

/** MySQL waits for running writes and commits. A persisted fence survives a restart. */
export async function fenceSource(run: RunSql, { isPersisted }: SourceFence): Promise<void> {
  await run(`SET ${isPersisted ? 'PERSIST' : 'GLOBAL'} super_read_only = ON`);
}

export async function openSource(run: RunSql, fence: SourceFence): Promise<void> {
  if (fence.isPersisted) await run('RESET PERSIST IF EXISTS super_read_only');
  await run('SET GLOBAL super_read_only = OFF');
  if (!fence.wasReadOnly) await run('SET GLOBAL read_only = OFF');
  // The fence stops the scheduler, and MySQL before 8.0.26 does not start it again.
  if (fence.ranEvents) await run('SET GLOBAL event_scheduler = ON');
}

export async function isFenced(run: RunSql): Promise<boolean> {
  return (await readValue(run, 'SELECT @@GLOBAL.super_read_only')) === '1';
}

export async function checkFenced(run: RunSql): Promise<void> {
  if (!(await isFenced(run)))
    throw new Error('somebody has turned super_read_only off at the source');
}
