// The names of faults. Plans are made of them, and so are the options of `npm run test:faults`.

export interface NemesisEntry {
  readonly name: string;
  /** Faults of one family never overlap, because they would undo each other. */
  readonly family: string;
  readonly variants: readonly string[];
  /** The range of a fault's duration. */
  readonly lastsMs: readonly [low: number, high: number];
  /** The time that the plan allows for provoking work before the fault, and finishing it after. */
  readonly extraMs?: number;
  /** No other fault may overlap with this one. */
  readonly isAlone?: boolean;
}

export const partitionVariants = [
  'leader-in-minority',
  'leader-in-majority',
  'halves',
  'isolate-one',
  'bridge',
  'ring',
  'leader-mute',
  'leader-deaf',
  'flapping',
  'everyone-alone',
] as const;

export type PartitionVariant = (typeof partitionVariants)[number];

export const victims = ['leader', 'follower', 'majority', 'all'] as const;

export type Victims = (typeof victims)[number];

export const processParts = ['sidecar', 'mysqld', 'both'] as const;

export type ProcessPart = (typeof processParts)[number];

/** Parses a variant of `kill`, `terminate` or `pause`. `sidecar` is the node process. */
export function processVariant(variant: string): {
  readonly whom: Victims;
  readonly part: ProcessPart;
} {
  const whom = victims.find((name) => variant.startsWith(`${name}-`));
  const part = processParts.find((name) => variant.endsWith(`-${name}`));
  if (whom === undefined || part === undefined) throw new Error(`no such variant: ${variant}`);
  return { whom, part };
}
