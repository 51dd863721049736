import type { WarmthStatus } from '../../mysql-bridge/server-state/warming/core/warmth.ts';

/** A sentence on how warm a replica is. It begins with the node's name. */
export function warmthText(node: string, { percent, isWarm, heldBackBy }: WarmthStatus): string {
  const why = heldBackBy === null || isWarm ? '' : ` Warming is held back, because ${heldBackBy}.`;
  if (percent === null) return `${node} has had no recent reads to measure its cache by.${why}`;
  const state = isWarm ? 'is warm enough' : 'is not warm yet';
  return `${node} ${state}: ${percent}% of the primary's reads find all their pages in its memory.${why}`;
}
