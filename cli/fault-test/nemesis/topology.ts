import { assertNever } from '../../../base/assert.ts';
import type { Random } from '../../../base/random.ts';
import type { FaultyLink } from './site.ts';
import type { PartitionVariant } from './variants.ts';

// Which links a partition cuts. Pure.

export interface TopologyOptions {
  readonly ids: readonly string[];
  readonly leader: string;
  readonly random: Random;
}

/** Returns the links to cut, with one entry for each direction. */
export function cutLinks(
  variant: PartitionVariant,
  { ids, leader, random }: TopologyOptions,
): readonly FaultyLink[] {
  const others = shuffled(
    ids.filter((id) => id !== leader),
    random,
  );
  const minorityMax = Math.floor((ids.length - 1) / 2);
  switch (variant) {
    case 'leader-in-minority':
    case 'flapping': {
      const minority = [leader, ...others.slice(0, random.below(0, minorityMax))];
      return between(minority, without(ids, minority));
    }
    case 'leader-in-majority': {
      const minority = others.slice(0, random.below(1, minorityMax + 1));
      return between(minority, without(ids, minority));
    }
    case 'halves': {
      const half = shuffled(ids, random).slice(0, Math.floor(ids.length / 2));
      return between(half, without(ids, half));
    }
    case 'isolate-one': {
      const one = shuffled(ids, random).slice(0, 1);
      return between(one, without(ids, one));
    }
    case 'bridge': {
      const [, ...sides] = shuffled(ids, random);
      const left = sides.slice(0, Math.floor(sides.length / 2));
      return between(left, without(sides, left));
    }
    case 'ring':
      return ring(shuffled(ids, random));
    case 'leader-mute':
      return others.map((to) => cut(leader, to));
    case 'leader-deaf':
      return others.map((from) => cut(from, leader));
    case 'everyone-alone':
      return pairs(ids).map(([from, to]) => cut(from, to));
    default:
      return assertNever(variant);
  }
}

/**
 * Each node reaches only its two neighbours, so that every node sees a different majority. With
 * three nodes that would cut nothing, so each receives only from its predecessor.
 */
function ring(ids: readonly string[]): readonly FaultyLink[] {
  const size = ids.length;
  return pairs(ids).flatMap(([from, to]) => {
    const steps = (ids.indexOf(to) - ids.indexOf(from) + size) % size;
    const isNeighbour = steps === 1 || (size > 3 && steps === size - 1);
    return isNeighbour ? [] : [cut(from, to)];
  });
}

/**
 * Whether some node has links in both directions to a majority, and so can lead. A link counts as
 * working if it only loses some packets, or only blocks forwarded sessions.
 */
export function isMajorityWhole(ids: readonly string[], faults: readonly FaultyLink[]): boolean {
  const isCut = (from: string, to: string): boolean =>
    faults.some(
      (fault) =>
        fault.from === from &&
        fault.to === to &&
        fault.traffic === 'everything' &&
        fault.lostPermille === 1000,
    );
  return ids.some((center) => {
    const reached = ids.filter((id) => id === center || !(isCut(center, id) || isCut(id, center)));
    return reached.length > ids.length / 2;
  });
}

/** Cuts each of the `isolated` nodes off from all others. */
export function isolatingLinks(
  isolated: readonly string[],
  ids: readonly string[],
): readonly FaultyLink[] {
  return pairs(ids)
    .filter((ends) => ends.some((id) => isolated.includes(id)))
    .map(([from, to]) => cut(from, to));
}

export function between(left: readonly string[], right: readonly string[]): readonly FaultyLink[] {
  return left.flatMap((one) => right.flatMap((other) => [cut(one, other), cut(other, one)]));
}

function cut(from: string, to: string): FaultyLink {
  return { from, to, traffic: 'everything', lostPermille: 1000, delayMs: 0 };
}

/** Every link, in both directions. */
export function pairs(ids: readonly string[]): readonly (readonly [string, string])[] {
  return ids.flatMap((from) => ids.flatMap((to) => (from === to ? [] : [[from, to] as const])));
}

function without(ids: readonly string[], gone: readonly string[]): readonly string[] {
  return ids.filter((id) => !gone.includes(id));
}

/** The Fisher-Yates shuffle. */
export function shuffled<Item>(items: readonly Item[], random: Random): readonly Item[] {
  const left = [...items];
  const result: Item[] = [];
  while (left.length > 0) result.push(...left.splice(random.below(0, left.length), 1));
  return result;
}
