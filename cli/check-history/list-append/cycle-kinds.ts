import { type Cycle, type ReturnPath, returnPath } from './cycle-search.ts';
import { kindSet, realtime, rw, via, wr, ww } from './dependency-graph.ts';

/** A kind of cycle that the literature has a name for, and how to find the shortest. */
export interface CycleKind {
  readonly name: DataCycleName;
  readonly firstEdge: number;
  readonly way: ReturnPath;
  /** Kinds of edges it is made of. */
  readonly edges: number;
  /** No two `rw` edges are adjacent. */
  readonly isApart: boolean;
}

type DataCycleName = 'G0' | 'G1c' | 'G-single' | 'G-nonadjacent' | 'G2-item';
export type CycleName = DataCycleName | `${DataCycleName}-realtime`;

/**
 * - G0: `ww` only. G1c: `ww` and `wr`, at least one `wr`. (Adya 1999, PL-2)
 * - G-single: exactly one `rw` (Adya, PL-2+). G-nonadjacent: several, no two side by side (Elle;
 *   Cerone & Gotsman 2016).
 * - G2-item: `rw` edges side by side (Adya, PL-2.99).
 *
 * With `hasRealTime`, edges of real time may stand wherever a `ww` may.
 */
export function cycleKinds(hasRealTime: boolean): readonly CycleKind[] {
  const time = (state: number): number => (hasRealTime ? state : -1);
  const extra = kindSet(via) | (hasRealTime ? kindSet(realtime) : 0);
  const onward: readonly [number, number, number, number] = [0, 0, -1, time(0)];
  return [
    {
      name: 'G0',
      firstEdge: ww,
      way: returnPath([[0, -1, -1, time(0)]], 0, 0b1),
      edges: kindSet(ww) | extra,
      isApart: false,
    },
    {
      name: 'G1c',
      firstEdge: wr,
      way: returnPath([onward], 0, 0b1),
      edges: kindSet(ww, wr) | extra,
      isApart: false,
    },
    {
      name: 'G-single',
      firstEdge: rw,
      way: returnPath([onward], 0, 0b1),
      edges: kindSet(ww, wr, rw) | extra,
      isApart: true,
    },
    {
      name: 'G-nonadjacent',
      firstEdge: rw,
      way: apartWay(time),
      edges: kindSet(ww, wr, rw) | extra,
      isApart: true,
    },
    {
      name: 'G2-item',
      firstEdge: rw,
      // The two adjacent `rw` edges begin the cycle, and any edges may follow.
      way: returnPath(
        [
          [-1, -1, 1, -1],
          [1, 1, 1, time(1)],
        ],
        0,
        0b10,
      ),
      edges: kindSet(ww, wr, rw) | extra,
      isApart: false,
    },
  ];
}

/**
 * State 0 follows an `rw`, and state 1 another edge. States 2 and 3 are the same after a second
 * `rw`. The cycle begins with an `rw`, so it must not end with one.
 */
function apartWay(time: (state: number) => number): ReturnPath {
  return returnPath(
    [
      [1, 1, -1, time(1)],
      [1, 1, 2, time(1)],
      [3, 3, -1, time(3)],
      [3, 3, 2, time(3)],
    ],
    0,
    0b1000,
  );
}

/** Accepts any return path along the given kinds of edges. */
export function anyWay(edges: number): ReturnPath {
  const allow = (kind: number): number => (((edges >> kind) & 1) === 1 ? 0 : -1);
  return returnPath([[allow(ww), allow(wr), allow(rw), allow(realtime)]], 0, 0b1);
}

/** Accepts any return path without adjacent `rw` edges, counting the cycle's first edge. */
export function anyApartWay(edges: number, firstEdge: number): ReturnPath {
  const allow = (kind: number, state: number): number => (((edges >> kind) & 1) === 1 ? state : -1);
  const others = [allow(ww, 1), allow(wr, 1)] as const;
  const isAfterRw = firstEdge === rw;
  const way = returnPath(
    [
      [...others, -1, allow(realtime, 1)],
      [...others, allow(rw, 0), allow(realtime, 1)],
    ],
    isAfterRw ? 0 : 1,
    isAfterRw ? 0b10 : 0b11,
  );
  // The path may have to reach the start by an `rw`, and leave it again by another edge.
  return { ...way, passesHome: true };
}

/** The name of such a cycle in the literature. */
export function nameOfCycle(cycle: Cycle): CycleName {
  const kinds = cycle.map(({ kind }) => kind);
  const name = nameOfData(kinds);
  return kinds.includes(realtime) ? `${name}-realtime` : name;
}

function nameOfData(kinds: readonly number[]): DataCycleName {
  const rwCount = kinds.filter((kind) => kind === rw).length;
  if (rwCount === 0) return kinds.includes(wr) ? 'G1c' : 'G0';
  if (rwCount === 1) return 'G-single';
  const isAdjacent = kinds.some((kind, position) => kind === rw && kinds.at(position - 1) === rw);
  return isAdjacent ? 'G2-item' : 'G-nonadjacent';
}
