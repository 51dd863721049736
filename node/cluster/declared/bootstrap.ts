import { z } from 'zod';
import type { ClusterView } from '../status/cluster-view.ts';
import type { NodeStatus } from '../status/node-status.ts';
import { declares } from './member-plan.ts';

// When declared members may create their cluster. Pure.

const backupSchema = z.strictObject({
  /** Identifies one run of the command, so that a repeated request does not repeat a failure. */
  attempt: z.string().max(64),
  target: z.string().regex(/^(?:\/|s3:\/\/[^/])/),
  keyFile: z.string().min(1).optional(),
  toTimeMs: z.number().optional(),
});

/** The body of `POST /bootstrap`. */
export const bootstrapSchema = z.strictObject({ backup: backupSchema.optional() });
export type BootstrapRequest = z.infer<typeof bootstrapSchema>;
export type BootstrapBackup = z.infer<typeof backupSchema>;

export interface BootstrapReport {
  /** After `wait` the request may be repeated. `failed` is final. */
  readonly outcome: 'accepted' | 'exists' | 'wait' | 'failed';
  readonly reason: string;
}

/** Why these members cannot create a cluster now; null if they can. */
export function bootstrapObstacle(
  view: ClusterView,
  list: readonly string[],
): BootstrapReport | null {
  const holder = view.reached.find(({ raft }) => raft.lastIndex > 0);
  if (holder !== undefined) return { outcome: 'exists', reason: `${holder.node} has its data` };
  const reasons = list.flatMap((id) => {
    const status = view.statusOf(id);
    if (status === undefined)
      return `${id} does not answer (${view.unreachable.find((one) => one.id === id)?.reason})`;
    if (!isEmpty(status)) return `${id}: ${status.mysql.reason}`;
    return declares(status, list) && !hasOutdatedList(status) ? [] : `${id} declares other members`;
  });
  return reasons.length === 0 ? null : { outcome: 'wait', reason: reasons.join('; ') };
}

/** A member that does not answer may have the data, as it does when a cluster grows. */
export function awaitsBootstrap(view: ClusterView): boolean {
  return view.unreachable.length === 0 && areReachedEmpty(view);
}

export function areReachedEmpty({ reached }: ClusterView): boolean {
  return reached.every((status) => status.declared !== undefined && isEmpty(status));
}

/** Whether the list of an empty node has changed since Raft took it as the first members. */
export function hasOutdatedList(status: NodeStatus): boolean {
  return !declares(
    status,
    status.raft.membership.incoming.map(({ id }) => id),
  );
}

/** A node in degraded mode also reports an empty log, but only because it has not opened it. */
function isEmpty({ raft }: NodeStatus): boolean {
  return raft.lastIndex === 0 && raft.waitsFor !== null && raft.leaderId === null;
}
