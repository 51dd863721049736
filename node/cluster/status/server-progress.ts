import { sizeText } from '../../../base/size-text.ts';
import { spanText } from '../../../base/span-text.ts';
import type { ServerActivity } from '../../../mysql-bridge/server/mysql-server.ts';
import type { NodeStatus } from './node-status.ts';
import type { NodeNotice } from './notices.ts';

// How a MySQL that starts, recovers, applies a long statement or stops is getting on. Pure.

/** A phase or a pause that is shorter than this is normal, and is not mentioned. */
const briefSeconds = 5;
/** A server that keeps failing is active in every start, so a short run proves no progress. */
const retrySecondsMin = 60;

const phaseTexts: Readonly<Record<ServerActivity['phase'], string>> = {
  starting: 'starting',
  recovering: 'recovering from a crash',
  running: 'running',
  stopping: 'shutting down',
};

/** Null unless the server has been starting, recovering or stopping for some seconds. */
export function activityText(activity: ServerActivity | null | undefined): string | null {
  if (!activity || activity.phase === 'running' || activity.seconds < briefSeconds) return null;
  const { phase, seconds, readBytes, writtenBytes, stalledSeconds } = activity;
  const stall =
    stalledSeconds < briefSeconds ? '' : `; no progress for ${spanText(1000 * stalledSeconds)}`;
  return `MySQL has been ${phaseTexts[phase]} for ${spanText(1000 * seconds)}: it has read ${sizeText(readBytes)} and written ${sizeText(writtenBytes)}${stall}`;
}

export function activityNotice({ node, mysql }: NodeStatus): NodeNotice[] {
  const text = activityText(mysql.activity);
  return text === null ? [] : [{ node, text: `its ${text}` }];
}

/** The entries that a server has yet to apply. Those that come with a copy do not count. */
export function entriesToApply(
  log: { readonly firstIndex: number; readonly commitIndex: number },
  appliedIndex: number,
  copyIndex = 0,
): number {
  if (appliedIndex >= log.commitIndex) return 0;
  return Math.max(1, log.commitIndex - Math.max(appliedIndex, copyIndex, log.firstIndex - 1));
}

/** Whether the node's MySQL is busy with work that must end before it is healthy or stopped. */
export function isServerBusy({ mysql, problems }: NodeStatus): boolean {
  const { activity, entriesBehind, standstill, heldBy } = mysql;
  if (activity === undefined || activity.stalledSeconds >= briefSeconds) return false;
  if (activity.phase === 'running') return entriesBehind > 0 && !standstill && !heldBy;
  return (
    activity.seconds >= retrySecondsMin || problems.every(({ code }) => code !== 'server-down')
  );
}

/** Tells a command that waits for nodes whether they make progress, from one status to the next. */
export class NodeProgress {
  readonly #highest = new Map<string, number>();
  readonly #bytes = new Map<string, number | undefined>();

  /**
   * Whether the node has come closer to having applied the log up to `goal`. Entries after the goal
   * do not count, because a node that stays unhealthy may apply new ones for ever.
   */
  hasAdvanced(status: NodeStatus, goal: number): boolean {
    const { node, mysql, snapshots } = status;
    const applied = Math.min(mysql.appliedIndex, goal);
    const isHigher = applied > (this.#highest.get(node) ?? 0);
    if (isHigher) this.#highest.set(node, applied);
    const bytes = snapshots?.fetching?.bytes;
    const hasFetched = bytes !== this.#bytes.get(node);
    this.#bytes.set(node, bytes);
    const isDone = mysql.activity?.phase === 'running' && applied === goal;
    return isHigher || hasFetched || (!isDone && isServerBusy(status));
  }
}
