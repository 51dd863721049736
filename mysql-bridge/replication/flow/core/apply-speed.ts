/** In `tookMs`, a replica has applied what an ordinary one applies in `nominalMs`. */
export interface SpeedSample {
  readonly tookMs: number;
  readonly nominalMs: number;
}

/** Samples that cover less time are too uncertain to go by. */
const windowMsMin = 400;
/** The short window notices a slowdown soon. The long one sees past a run of cheap transactions. */
const shortWindowMs = 3000;
const longWindowMs = 12_000;
/** A window is this many times its longest sample, so that one pause does not dominate it. */
const longestSampleFactor = 4;
const samplesMax = 160;

/** The recent speed of a replica: the lower one of its means over two sliding windows. */
export class ApplySpeed {
  /** The newest comes first. */
  #samples: SpeedSample[] = [];
  #slowness = 1;
  #meanSlowness = 1;
  #isFresh = false;

  /** How many times as long as an ordinary replica this one takes; 1 until it was measured. */
  get slowness(): number {
    return this.#slowness;
  }

  /** The same over the long window alone, which errs on neither side. */
  get meanSlowness(): number {
    return this.#meanSlowness;
  }

  /** Whether `slowness` comes from samples since the last `restart`. */
  get isFresh(): boolean {
    return this.#isFresh;
  }

  add(sample: SpeedSample): void {
    this.#samples = [sample, ...this.#samples.slice(0, samplesMax - 1)];
    const [short, long] = [this.#sum(shortWindowMs), this.#sum(longWindowMs)];
    if (short.tookMs < windowMsMin) return;
    this.#meanSlowness = long.tookMs / long.nominalMs;
    this.#slowness = Math.max(short.tookMs / short.nominalMs, this.#meanSlowness);
    this.#isFresh = true;
  }

  /** Begins a new measurement. `slowness` keeps its value until that has a result. */
  restart(): void {
    this.#samples = [];
    this.#isFresh = false;
  }

  #sum(windowMs: number): SpeedSample {
    let [tookMs, nominalMs, wantedMs] = [0, 0, windowMs];
    for (const sample of this.#samples) {
      tookMs += sample.tookMs;
      nominalMs += sample.nominalMs;
      wantedMs = Math.max(wantedMs, longestSampleFactor * sample.tookMs);
      if (tookMs >= wantedMs) break;
    }
    return { tookMs, nominalMs };
  }
}
