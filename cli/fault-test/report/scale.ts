/** Maps values to an axis, and lists the ticks. */
export interface Scale {
  readonly ticks: readonly number[];
  /** Returns 0 at the start of the axis and 1 at its end. Other values are clamped. */
  positionOf(value: number): number;
}

const linearTicksWanted = 5;
const steps = [1, 2, 2.5, 5, 10];
const logSteps = [1, 2, 5];
/** An axis with more decades has ticks only at powers of ten. */
const finelyMarkedDecadesMax = 2.5;

/** An axis from 0 to a round number that is not below `max`. */
export function linearScale(max: number): Scale {
  const top = max > 0 ? max : 1;
  const rough = top / linearTicksWanted;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * (steps.find((factor) => factor * power >= rough) ?? 10);
  // A rounding error in the division must not add a step.
  const count = Math.max(1, Math.ceil(top / step - 1e-9));
  const ticks = Array.from({ length: count + 1 }, (_, index) => tidy(index * step));
  const end = count * step;
  return { ticks, positionOf: (value) => clamp(value / end) };
}

/**
 * A logarithmic axis between round numbers that enclose `min` and `max`, which must be positive.
 */
export function logScale(min: number, max: number): Scale {
  const low = roundDown(min);
  const high = Math.max(roundUp(max), low * 2);
  const decades = Math.log10(high / low);
  const used = decades > finelyMarkedDecadesMax ? [1] : logSteps;
  const ticks: number[] = [];
  for (let power = Math.floor(Math.log10(low)); 10 ** power <= high; power += 1) {
    ticks.push(...used.map((step) => tidy(step * 10 ** power)));
  }
  return {
    ticks: ticks.filter((tick) => tick >= low * 0.999 && tick <= high * 1.001),
    positionOf: (value) => (value <= 0 ? 0 : clamp(Math.log10(value / low) / decades)),
  };
}

/** Formats a short label for an axis, such as `1.5` or `20k`. */
export function tickText(value: number): string {
  if (value >= 1_000_000) return `${tidy(value / 1_000_000)}M`;
  if (value >= 10_000) return `${tidy(value / 1000)}k`;
  return String(tidy(value));
}

function roundDown(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * (logSteps.findLast((step) => step * power <= value * 1.001) ?? 1);
}

function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([...logSteps, 10].find((step) => step * power >= value * 0.999) ?? 10);
}

/** Removes floating-point noise. */
function tidy(value: number): number {
  return Number(value.toPrecision(6));
}

function clamp(share: number): number {
  return Math.min(1, Math.max(0, share));
}
