// The minimum activity without which a run proves nothing (HAZARDS C11). Rates are successful
// operations per second.

export interface Rates {
  readonly okPerSecond: number;
  /** Acknowledged writes count separately, because the read-only port works without a leader. */
  readonly writesPerSecond: number;
}

export interface Minima {
  /** The mean rates before the first fault and after the last. */
  readonly calm: Rates;
  /**
   * The rates that must be sustained for `serviceMs` shortly before each fault, after it, and
   * during it if a majority stays intact.
   */
  readonly service: Rates;
  /** The share of completed operations that must succeed. */
  readonly okShare: number;
  /** The share of planned faults that must run. A slow machine may have no time for all. */
  readonly faultShare: number;
  /** The share of its requested rate that each workload must reach over the whole run. */
  readonly workloadShare: number;
}

/** The shortest interval over which a rate is meaningful. */
export const serviceMs = 4_000;
/**
 * How long service may take to resume. A fault is held, and the next delayed, for up to this time.
 */
export const serviceWithinMs = 60_000;

/**
 * The minima are fractions of the requested rate, so that a busy machine passes and a stalled
 * cluster fails.
 */
export function minimaFor(ratePerSecond: number): Minima {
  return {
    calm: { okPerSecond: ratePerSecond * 0.15, writesPerSecond: ratePerSecond * 0.03 },
    service: { okPerSecond: ratePerSecond * 0.1, writesPerSecond: ratePerSecond * 0.02 },
    okShare: 0.5,
    faultShare: 0.25,
    workloadShare: 0.03,
  };
}

export function isEnough(rates: Rates, needed: Rates): boolean {
  return rates.okPerSecond >= needed.okPerSecond && rates.writesPerSecond >= needed.writesPerSecond;
}
