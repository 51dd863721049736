import { type Graph, sourceOf, via } from './dependency-graph.ts';
import { byteAt, IntList, intAt, itemAt } from './numbers.ts';

/** One dependency between two transactions of a cycle. Auxiliary nodes are left out. */
export interface CycleStep {
  readonly from: number;
  readonly to: number;
  readonly kind: number;
  readonly label: number;
}

/** Each step begins where the one before it ends, and the first where the last one ends. */
export type Cycle = readonly CycleStep[];

/**
 * An automaton that accepts the paths from a cycle's first edge back to its start. `next[state * 5
 * + kind]` is the state after an edge of that kind, or -1 if it is not allowed.
 */
export interface ReturnPath {
  readonly next: Int8Array;
  readonly stateCount: number;
  readonly start: number;
  /** The accepting states, as bits. */
  readonly accepts: number;
  /** Whether the path may pass through its start in a state that is not accepting. */
  readonly passesHome: boolean;
}

const kindCount = 5;

/** Each row is a state, with the columns `ww wr rw realtime`. A `via` edge keeps the state. */
export function returnPath(
  rows: readonly (readonly [number, number, number, number])[],
  start: number,
  accepts: number,
): ReturnPath {
  const next = Int8Array.from(rows.flatMap((row, state) => [...row, state]));
  return { next, stateCount: rows.length, start, accepts, passesHome: false };
}

/** A breadth-first search for the shortest cycles in a graph that is known to have some. */
export class CycleSearch {
  readonly #graph: Graph;
  /** By node and state: in which search and how far from its start it was reached, and how. */
  readonly #searchOf: Int32Array;
  readonly #distance: Int32Array;
  readonly #fromState: Int32Array;
  readonly #byEdge: Int32Array;
  #here = new IntList();
  #further = new IntList();
  #searchNumber = 0;
  #stepsLeft = 0;

  constructor(graph: Graph, stateCountMax: number) {
    this.#graph = graph;
    const size = graph.nodeCount * stateCountMax;
    this.#searchOf = new Int32Array(size);
    this.#distance = new Int32Array(size);
    this.#fromState = new Int32Array(size);
    this.#byEdge = new Int32Array(size);
  }

  /** How many edges may still be looked at. */
  get stepsLeft(): number {
    return this.#stepsLeft;
  }

  allow(steps: number): void {
    this.#stepsLeft = steps;
  }

  /**
   * The shortest cycle that begins with this edge and has at most `lengthMax` steps; null if there
   * is none or steps ran out.
   */
  shortest(edge: number, way: ReturnPath, lengthMax: number): Cycle | null {
    const home = sourceOf(this.#graph, edge);
    this.#begin(edge, way);
    for (let distance = 1; this.#here.length > 0; distance += 1) {
      const end = this.#explore(home, way, { distance, mayGoFurther: distance < lengthMax });
      if (end >= 0) return this.#cycleTo(end, way);
      if (this.#stepsLeft <= 0) return null;
      this.#here.clear();
      [this.#here, this.#further] = [this.#further, this.#here];
    }
    return null;
  }

  /** Expands the nodes at this distance. Returns the node and state that close the cycle, or -1. */
  #explore(
    home: number,
    way: ReturnPath,
    { distance, mayGoFurther }: { readonly distance: number; readonly mayGoFurther: boolean },
  ): number {
    // Grows while it is read: `via` edges lead to more at the same distance.
    for (let position = 0; position < this.#here.length && this.#stepsLeft > 0; position += 1) {
      const reached = this.#here.at(position);
      if (intAt(this.#distance, reached) !== distance) continue;
      const isHome = Math.floor(reached / way.stateCount) === home;
      if (isHome && mayEnd(way, reached)) return reached;
      if (!isHome || way.passesHome) this.#follow(reached, way, mayGoFurther);
    }
    return -1;
  }

  #begin(edge: number, way: ReturnPath): void {
    this.#searchNumber += 1;
    this.#here.clear();
    this.#further.clear();
    const first = intAt(this.#graph.targets, edge) * way.stateCount + way.start;
    this.#reach(first, { distance: 1, fromState: -1, edge });
    this.#here.push(first);
  }

  #follow(reached: number, way: ReturnPath, mayGoFurther: boolean): void {
    const { starts, targets, kinds } = this.#graph;
    const node = Math.floor(reached / way.stateCount);
    const state = reached % way.stateCount;
    const distance = intAt(this.#distance, reached);
    const end = intAt(starts, node + 1);
    this.#stepsLeft -= end - intAt(starts, node) + 1;
    for (let edge = intAt(starts, node); edge < end; edge += 1) {
      const kind = byteAt(kinds, edge);
      const next = way.next[state * kindCount + kind] ?? -1;
      if (next < 0 || (kind !== via && !mayGoFurther)) continue;
      const target = intAt(targets, edge) * way.stateCount + next;
      const length = kind === via ? distance : distance + 1;
      if (!this.#isNearer(target, length)) continue;
      this.#reach(target, { distance: length, fromState: reached, edge });
      (kind === via ? this.#here : this.#further).push(target);
    }
  }

  #isNearer(target: number, distance: number): boolean {
    return (
      intAt(this.#searchOf, target) !== this.#searchNumber ||
      distance < intAt(this.#distance, target)
    );
  }

  #reach(
    target: number,
    how: { readonly distance: number; readonly fromState: number; readonly edge: number },
  ): void {
    this.#searchOf[target] = this.#searchNumber;
    this.#distance[target] = how.distance;
    this.#fromState[target] = how.fromState;
    this.#byEdge[target] = how.edge;
  }

  #cycleTo(last: number, way: ReturnPath): Cycle {
    const edges: number[] = [];
    for (let reached = last; reached >= 0; reached = intAt(this.#fromState, reached)) {
      edges.push(intAt(this.#byEdge, reached));
    }
    edges.reverse();
    const { kinds, targets, labels, realCount } = this.#graph;
    const steps: CycleStep[] = [];
    let from = Math.floor(last / way.stateCount);
    let opening = itemAt(edges, 0);
    for (const edge of edges) {
      if (byteAt(kinds, edge) !== via) opening = edge;
      const to = intAt(targets, edge);
      if (to >= realCount) continue;
      steps.push({ from, to, kind: byteAt(kinds, opening), label: intAt(labels, opening) });
      from = to;
    }
    return steps;
  }
}

function mayEnd(way: ReturnPath, reached: number): boolean {
  return ((way.accepts >> (reached % way.stateCount)) & 1) === 1;
}

/** Whether no transaction occurs in it twice. */
export function isSimple(cycle: Cycle): boolean {
  return new Set(cycle.map(({ from }) => from)).size === cycle.length;
}

/**
 * Reduces a closed walk to a simple cycle. A repeated transaction splits the walk in two. If
 * `isAllowed` holds for a walk, it must hold for one such half, and then holds for the result.
 */
export function simplify(walk: Cycle, isAllowed: (part: Cycle) => boolean): Cycle {
  let whole = walk;
  for (let loop = firstLoop(whole); loop !== null; loop = firstLoop(whole)) {
    const inner = whole.slice(loop.start, loop.end);
    const outer = [...whole.slice(0, loop.start), ...whole.slice(loop.end)];
    whole = isAllowed(inner) ? inner : outer;
  }
  return whole;
}

function firstLoop(walk: Cycle): { readonly start: number; readonly end: number } | null {
  const positionOf = new Map<number, number>();
  for (const [end, { from }] of walk.entries()) {
    const start = positionOf.get(from);
    if (start !== undefined) return { start, end };
    positionOf.set(from, end);
  }
  return null;
}
