import type { WarmthStatus } from '../../mysql-bridge/server-state/warming/core/warmth.ts';

const nearlyAllPercent = 90;

/** A sentence on how warm a replica is. It begins with the node's name. */
export function warmthText(node: string, warmth: WarmthStatus): string {
  const { percent, measuredPercent, isWarm, heldBackBy } = warmth;
  const why = heldBackBy === null || isWarm ? '' : ` Warming is held back, because ${heldBackBy}.`;
  if (percent === null && measuredPercent === null)
    return `${node} has had no recent reads to measure its cache by.${why}`;
  const measured = `${measuredPercent}% of the primary's reads could be measured`;
  if (percent === null) return `${node} may be cold: only ${measured}.${why}`;
  const isPartial = measuredPercent !== null && measuredPercent < nearlyAllPercent;
  const state = stateOf(isWarm, percent, isPartial);
  const part = isPartial ? ` Only ${measured}.` : '';
  return `${node} ${state}: ${percent}% of the primary's reads find all their pages in its memory.${part}${why}`;
}

function stateOf(isWarm: boolean, percent: number, isPartial: boolean): string {
  if (!isWarm) return isPartial ? 'is not known to be warm' : 'is not warm yet';
  // The load is that of the last seconds, so a cold cache is enough while the clients pause.
  return percent >= nearlyAllPercent
    ? 'is warm enough'
    : 'would gain little from more warming at the present load';
}
