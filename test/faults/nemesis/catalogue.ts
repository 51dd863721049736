import type { NemesisEntry } from '../../../cli/fault-test/nemesis/variants.ts';
import {
  partitionVariants,
  processParts,
  victims,
} from '../../../cli/fault-test/nemesis/variants.ts';

// The catalogue of faults. Both the fault plan and the command's options are derived from it.

export const diskFaults = ['full', 'hangs', 'slow', 'fails'] as const;
export type DiskFault = (typeof diskFaults)[number];

const diskVariants: readonly string[] = ['leader', 'follower'].flatMap((whom) =>
  ['log', 'mysql'].flatMap((part) => diskFaults.map((fault) => `${whom}-${part}-${fault}`)),
);

export const clockFaults = ['forward', 'backward', 'fast', 'slow'] as const;

const clockVariants: readonly string[] = ['leader', 'follower', 'all'].flatMap((whom) =>
  clockFaults.map((fault) => `${whom}-${fault}`),
);

export const sqlVariants = [
  'kill-storm',
  'flush-logs',
  'shutdown',
  'semisync-off',
  'writable-follower',
  'other-engine',
  'other-engine-by-admin',
  'xa',
  'rogue-replica',
  'rogue-that-leaves',
  'rogue-on-follower',
  'unlogged-on-primary',
  'unlogged-on-follower',
] as const;

export const peopleVariants = ['idle-readers', 'locking-readers', 'schema-changes'] as const;

export const operatorVariants = ['emptied-follower', 'edited-members'] as const;

const processVariants: readonly string[] = victims.flatMap((whom) =>
  processParts.map((part) => `${whom}-${part}`),
);

export const aimedNames = ['clone', 'row-repair', 'retry', 'decision'] as const;
export type AimedName = (typeof aimedNames)[number];

function aimed(name: AimedName, ...roles: readonly string[]): NemesisEntry {
  const variants = roles.flatMap((role) =>
    ['kill', 'mysqld-kill', 'partition', 'power-cut'].map((fault) => `${role}-${fault}`),
  );
  return {
    name,
    family: 'aimed',
    variants: [...variants, 'all-power-cut'],
    lastsMs: [3_000, 8_000],
    extraMs: name === 'clone' ? 30_000 : 10_000,
    isAlone: true,
  };
}

export function isPowerCut(variant: string): boolean {
  return variant.endsWith('-power-cut');
}

/** Whether the nodes need disks of their own for some variant. */
export function needsDisks({ family, variants }: NemesisEntry): boolean {
  return family === 'disk' || variants.some(isPowerCut);
}

export const catalogue: readonly NemesisEntry[] = [
  {
    name: 'partition',
    family: 'network',
    variants: partitionVariants,
    lastsMs: [5_000, 12_000],
  },
  { name: 'loss', family: 'network', variants: ['5%', '20%'], lastsMs: [5_000, 12_000] },
  { name: 'delay', family: 'network', variants: ['50ms', '200ms'], lastsMs: [5_000, 12_000] },
  { name: 'sessions', family: 'network', variants: ['to-leader'], lastsMs: [5_000, 10_000] },
  { name: 'kill', family: 'process', variants: processVariants, lastsMs: [3_000, 6_000] },
  { name: 'terminate', family: 'process', variants: processVariants, lastsMs: [3_000, 6_000] },
  { name: 'pause', family: 'process', variants: processVariants, lastsMs: [3_000, 12_000] },
  // Long enough that the missing entries leave the others' caches, and are read from disk.
  { name: 'lag', family: 'process', variants: ['follower-both'], lastsMs: [120_000, 130_000] },
  { name: 'transfer', family: 'leadership', variants: ['loop'], lastsMs: [5_000, 10_000] },
  {
    name: 'membership',
    family: 'membership',
    variants: ['follower', 'leader'],
    lastsMs: [5_000, 10_000],
  },
  { name: 'sql', family: 'sql', variants: sqlVariants, lastsMs: [4_000, 8_000] },
  { name: 'people', family: 'people', variants: peopleVariants, lastsMs: [5_000, 10_000] },
  { name: 'disk', family: 'disk', variants: diskVariants, lastsMs: [5_000, 10_000] },
  { name: 'clock', family: 'clock', variants: clockVariants, lastsMs: [5_000, 10_000] },
  { name: 'keyless', family: 'people', variants: ['tables'], lastsMs: [5_000, 10_000] },
  {
    name: 'operators',
    family: 'membership',
    variants: operatorVariants,
    lastsMs: [5_000, 10_000],
  },
  {
    name: 'replace',
    family: 'membership',
    variants: ['follower', 'leader', 'donor-killed'],
    lastsMs: [30_000, 60_000],
    isAlone: true,
  },
  {
    name: 'deposed',
    family: 'disk',
    variants: ['emptied-voters'],
    lastsMs: [3_000, 6_000],
    extraMs: 30_000,
    isAlone: true,
  },
  aimed('clone', 'recipient', 'donor'),
  aimed('row-repair', 'replica', 'primary'),
  aimed('retry', 'replica', 'primary'),
  aimed('decision', 'follower', 'leader'),
];

/**
 * `--nemesis kills`: the faults that stop the leader or all nodes, or make a follower lag far
 * behind.
 */
export const killNemeses: readonly string[] = [
  'kill:leader-sidecar',
  'kill:leader-mysqld',
  'kill:leader-both',
  'kill:all-both',
  'terminate:leader-mysqld',
  'pause:leader-sidecar',
  'transfer',
  'lag',
];
