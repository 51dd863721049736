import { commandContextOf } from './command-context.ts';
import type { NodeStatus } from './node-status.ts';
import { type Problem, problemOf } from './problems.ts';

/** A disk that syncs faster than this is never slow, however fast the others are. */
const slowMsMin = 50;
const slowFactor = 5;

/**
 * The nodes on which every recent sync took several times as long as a typical sync on another
 * node. Single slow syncs do not count, and nodes that are all slow together are not slow. Pure.
 */
export function slowDisks(statuses: readonly NodeStatus[]): readonly NodeStatus[] {
  const fastestMs = Math.min(...statuses.map(({ diskSync }) => diskSync?.medianMs ?? Infinity));
  const limitMs = Math.max(slowMsMin, slowFactor * fastestMs);
  return statuses.filter(({ diskSync }) => (diskSync?.minMs ?? 0) >= limitMs);
}

/** Reports each slow disk beside the figures of the other nodes. */
export function slowDiskProblems(statuses: readonly NodeStatus[]): Problem[] {
  return slowDisks(statuses).map((status) => {
    const others = statuses
      .filter((other) => other !== status && other.diskSync)
      .map((other) => `${syncText(other)} on ${other.node}`);
    const text = `its disk is slow: a sync takes ${syncText(status)}, compared with ${others.join(' and ')}`;
    return problemOf({ code: 'slow-disk', nodes: [status.node], text }, commandContextOf(status));
  });
}

function syncText({ diskSync }: NodeStatus): string {
  const ms = diskSync?.medianMs ?? 0;
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
}
