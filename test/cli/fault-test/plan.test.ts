import { expect, test } from 'vitest';
import { type PlannedFault, planFaults, planRounds } from '../../../cli/fault-test/plan.ts';
import { catalogue } from '../../faults/nemesis/catalogue.ts';

const hourMs = 3_600_000;

function mixed(seed: number, durationMs: number = hourMs): readonly PlannedFault[] {
  return planFaults({ seed, durationMs, nemeses: catalogue });
}

function familyOf(name: string): string | undefined {
  return catalogue.find((entry) => entry.name === name)?.family;
}

test('the same seed gives the same plan, another seed another', () => {
  expect(mixed(1)).toEqual(mixed(1));
  expect(mixed(2)).not.toEqual(mixed(1));
});

test('without nemeses nothing is planned', () => {
  expect(planFaults({ seed: 1, durationMs: hourMs, nemeses: [] })).toEqual([]);
});

test('three hours of mixed faults have every variant of every nemesis', () => {
  const planned = mixed(3, 3 * hourMs);

  for (const { name, variants } of catalogue) {
    const seen = new Set(planned.filter(({ nemesis }) => nemesis === name).map((f) => f.variant));
    expect([...seen].sort(), name).toEqual([...variants].sort());
  }
});

test('faults begin after a calm start and are over before the end', () => {
  for (let seed = 0; seed < 50; seed += 1) {
    const planned = mixed(seed, 180_000);

    expect(planned.length).toBeGreaterThan(4);
    for (const { beginMs, endMs } of planned) {
      expect(beginMs).toBeGreaterThanOrEqual(8_000);
      expect(endMs).toBeGreaterThan(beginMs);
      expect(endMs).toBeLessThanOrEqual(168_000);
    }
  }
});

test('only two faults overlap, and they are flagged and of different families', () => {
  const planned = mixed(5, 4 * hourMs);
  let overlaps = 0;

  for (const one of planned) {
    const others = planned.filter(
      (other) => other !== one && other.beginMs < one.endMs && other.endMs > one.beginMs,
    );
    expect(others.length).toBeLessThanOrEqual(1);
    expect(one.overlaps).toBe(others.length === 1);
    for (const other of others) expect(familyOf(other.nemesis)).not.toBe(familyOf(one.nemesis));
    overlaps += others.length;
  }
  expect(overlaps).toBeGreaterThan(10);
});

test('no fault overlaps with the replacement of a machine', () => {
  const replacements = mixed(5, 4 * hourMs).filter(({ nemesis }) => nemesis === 'replace');

  expect(replacements.length).toBeGreaterThan(10);
  expect(replacements.filter(({ overlaps }) => overlaps)).toEqual([]);
});

test('a long lag of a follower is planned in long runs, or if it is the only nemesis', () => {
  const lag = catalogue.filter(({ name }) => name === 'lag');
  const isLagging = (planned: readonly PlannedFault[]): boolean =>
    planned.some(({ nemesis }) => nemesis === 'lag');

  expect(isLagging(mixed(1))).toBe(true);
  expect(isLagging(mixed(1, 180_000))).toBe(false);
  expect(isLagging(planFaults({ seed: 1, durationMs: 180_000, nemeses: lag }))).toBe(true);
});

test('one nemesis alone goes through all its variants before one comes again', () => {
  const partition = catalogue.filter(({ name }) => name === 'partition');
  const planned = planFaults({ seed: 9, durationMs: hourMs, nemeses: partition });
  const [entry] = partition;
  const first = planned.slice(0, entry?.variants.length).map(({ variant }) => variant);

  expect(new Set(first).size).toBe(entry?.variants.length);
  expect(planned.every(({ overlaps }) => !overlaps)).toBe(true);
});

test('a plan in rounds has every nemesis in every round, whatever the seed', () => {
  for (let seed = 1; seed <= 50; seed += 1) {
    const plan = planRounds({ seed, nemeses: catalogue }, 2);
    const byName = Map.groupBy(plan, ({ nemesis }) => nemesis);
    for (const { name } of catalogue) expect(byName.get(name)?.length).toBeGreaterThanOrEqual(2);
  }
});
