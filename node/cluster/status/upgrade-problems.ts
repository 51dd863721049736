import { hasDiskIds } from '../../../raft/core/membership.ts';
import { commandContextOf } from './command-context.ts';
import type { NodeStatus } from './node-status.ts';
import { type Problem, problemOf } from './problems.ts';

/** Reports an upgrade that `binraft upgrade --finish` has not ended yet. Pure. */
export function upgradeProblems(statuses: readonly NodeStatus[]): Problem[] {
  const formats = statuses.flatMap(({ format }) => format ?? []);
  const newest = Math.max(...formats.map((format) => format.newest));
  const upgraded = statuses.filter(
    ({ format }) => format?.newest === newest && !format.mayBeNewCluster,
  );
  // A node that waits to be added, or has just been rebuilt, does not know its cluster yet.
  const member = upgraded.find(({ raft }) => raft.lastIndex > 0);
  if (member === undefined || formats.some(({ current }) => current === newest)) return [];
  const voteless = statuses
    .filter(({ raft }) => Boolean(raft.waitsFor) && !hasDiskIds(member.raft.membership))
    .map(({ node }) => `; ${node} was rebuilt, and cannot vote until the upgrade is finished`);
  const text = `the upgrade to ${member.version} is not finished: every node can still go back to the version that it came from${voteless.join('')}`;
  const nodes = upgraded.map(({ node }) => node);
  return [problemOf({ code: 'upgrade-unfinished', nodes, text }, commandContextOf(member))];
}
