import * as fc from 'fast-check';
import type { Step } from './choices.ts';

interface Item {
  readonly arbitrary: fc.Arbitrary<Step>;
  readonly drawn: fc.Value<Step>;
}

/** How far shrinking has come, so that it does not start again after each success. */
interface Progress {
  readonly items: readonly Item[];
  /** The number of neighbouring steps to remove at once; 0 once single steps are simplified. */
  readonly span: number;
  /** The steps before this one are as simple as they can be. */
  readonly simplified: number;
}

type Candidate = fc.Value<readonly Step[]>;

/**
 * A tuple of steps that shrinks by removing steps first, and simplifies only those that remain.
 * `fc.array` simplifies each element before it tries to remove the next, which takes hundreds of
 * attempts more, and every attempt here runs on four servers.
 */
export class StepList extends fc.Arbitrary<readonly Step[]> {
  readonly #arbitraries: readonly fc.Arbitrary<Step>[];

  constructor(arbitraries: readonly fc.Arbitrary<Step>[]) {
    super();
    this.#arbitraries = arbitraries;
  }

  generate(random: fc.Random): Candidate {
    const items = this.#arbitraries.map((arbitrary) => ({
      arbitrary,
      drawn: arbitrary.generate(random, undefined),
    }));
    return candidate({ items, span: Math.ceil(items.length / 2), simplified: 0 });
  }

  canShrinkWithoutContext(_value: unknown): _value is readonly Step[] {
    return false;
  }

  shrink(_steps: readonly Step[], context: unknown): Generator<Candidate> {
    return smaller(context as Progress);
  }
}

function candidate(progress: Progress): Candidate {
  return new fc.Value(
    progress.items.map(({ drawn }) => drawn.value),
    progress,
  );
}

function* smaller(progress: Progress): Generator<Candidate> {
  const { items, simplified } = progress;
  for (let span = progress.span; span > 0; span = Math.floor(span / 2))
    yield* without({ ...progress, span }, span);
  for (const [position, { arbitrary, drawn }] of items.entries().drop(simplified))
    for (const simpler of arbitrary.shrink(drawn.value, drawn.context)) {
      const changed = items.with(position, { arbitrary, drawn: simpler });
      yield candidate({ items: changed, span: 0, simplified: position });
    }
  // Simpler steps may have made others needless.
  if (progress.span === 0) yield* without({ ...progress, simplified: items.length }, 1);
}

/** From the end, because the steps after a fault never matter. */
function* without(progress: Progress, span: number): Generator<Candidate> {
  const { items } = progress;
  for (let end = items.length; end > 0 && span < items.length; end -= span) {
    const start = Math.max(0, end - span);
    yield candidate({ ...progress, items: items.toSpliced(start, end - start) });
  }
}
