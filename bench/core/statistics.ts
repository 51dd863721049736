/** The median and the range of some values, or an estimate and its interval. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

/** Returns null for an empty list. */
export function median(values: readonly number[]): number | null {
  const sorted = [...values].sort((left, right) => left - right);
  const upper = sorted[Math.floor(sorted.length / 2)];
  const lower = sorted[Math.floor((sorted.length - 1) / 2)];
  return upper === undefined || lower === undefined ? null : (lower + upper) / 2;
}

/** Returns null for an empty list. */
export function spreadOf(values: readonly number[]): Spread | null {
  const middle = median(values);
  if (middle === null) return null;
  return { median: middle, min: Math.min(...values), max: Math.max(...values) };
}

/** The geometric mean of ratios, and its 95% confidence interval. Null for fewer than two. */
export function ratioInterval(ratios: readonly number[]): Spread | null {
  const count = ratios.length;
  if (count < 2) return null;
  const logs = ratios.map(Math.log);
  const mean = logs.reduce((sum, each) => sum + each) / count;
  const variance = logs.reduce((sum, each) => sum + (each - mean) ** 2, 0) / (count - 1);
  const margin = studentQuantile(count - 1) * Math.sqrt(variance / count);
  return { median: Math.exp(mean), min: Math.exp(mean - margin), max: Math.exp(mean + margin) };
}

/** The 97.5% quantile of Student's t distribution, to within 1%. */
function studentQuantile(degrees: number): number {
  return [12.71, 4.3, 3.18, 2.78][degrees - 1] ?? 1.96 + 2.37 / degrees + 3.3 / degrees ** 2;
}

/** One value of one contender in one round. */
export interface RoundValue {
  readonly round: number;
  readonly value: number;
}

/**
 * Returns one value for each round in which both sides were measured. Slow drift of the machine,
 * such as its clock rate or other load, affects both sides of a pair and cancels out in their
 * ratio.
 */
export function pairByRound(
  ours: readonly RoundValue[],
  theirs: readonly RoundValue[],
  combine: (our: number, their: number) => number,
): readonly number[] {
  const others = new Map(theirs.map(({ round, value }) => [round, value]));
  return ours.flatMap(({ round, value }) => {
    const other = others.get(round);
    return other === undefined ? [] : [combine(value, other)];
  });
}
