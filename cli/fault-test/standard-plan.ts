import type { NemesisEntry } from './nemesis/variants.ts';
import type { PlannedFault } from './plan.ts';
import { planFaults } from './plan.ts';

// The faults of `binraft fault-test`. They come one at a time, so that each pause has one cause.

function entry(name: string, ...variants: readonly string[]): NemesisEntry {
  return { name, family: name, variants, lastsMs: [4_000, 6_000], isAlone: true };
}

function clone(...variants: readonly string[]): NemesisEntry {
  return { ...entry('clone', ...variants), extraMs: 20_000 };
}

/** Every run cuts off, kills and pauses the primary, and kills the donor of a clone. */
const opening = [
  entry('partition', 'leader-in-minority'),
  entry('kill', 'leader-both'),
  entry('pause', 'leader-both'),
  clone('donor-kill'),
];

export const requiredFaults: number = opening.length;

const nemeses = [
  entry(
    'partition',
    'leader-in-minority',
    'leader-in-majority',
    'bridge',
    'leader-mute',
    'leader-deaf',
  ),
  entry('kill', 'leader-both', 'leader-mysqld', 'follower-both', 'majority-both', 'all-both'),
  entry('pause', 'leader-sidecar', 'leader-mysqld', 'follower-both', 'majority-both'),
  clone('recipient-kill', 'recipient-partition', 'donor-mysqld-kill', 'donor-partition'),
  { ...entry('deposed', 'emptied-voters'), extraMs: 20_000 },
];

export function standardPlan(seed: number, durationMs: number): readonly PlannedFault[] {
  return planFaults({ seed, durationMs, opening, nemeses });
}
