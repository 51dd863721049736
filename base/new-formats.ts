/**
 * Whether a node may write data that the previous release cannot read. The formats of this release
 * are on from the start in a new cluster, and after `binraft upgrade --finish` in an upgraded one.
 * Each node switches by itself, within seconds of the others, and never switches back.
 */
export interface NewFormats {
  /** True only when the data directory is durably marked, so that older releases refuse it. */
  readonly areOn: boolean;
  /** Calls `listener` once: at once if the formats are on, and otherwise when they come on. */
  whenOn(listener: () => void): void;
}
