import { median } from './statistics.ts';

/** A smaller rise cannot be told from the noise of a few slices. */
const riseMax = 1.05;

/** Whether the rates of consecutive slices have stopped rising. */
export function isSteady(rates: readonly number[]): boolean {
  const half = Math.floor(rates.length / 2);
  const [earlier, later] = [median(rates.slice(0, half)), median(rates.slice(half))];
  return (later ?? 0) <= riseMax * (earlier ?? 0);
}
