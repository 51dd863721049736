import { expect, onTestFinished } from 'vitest';

/**
 * For a property whose assertions are conditional. The test calls the returned function in each
 * case, and fails at its end if a case was reached fewer times than `minima` says. Choose minima
 * well below the usual counts, so that they hold with any seed.
 */
export function mustReach<Case extends string>(
  minima: Readonly<Record<Case, number>>,
): (name: Case) => void {
  const counts = new Map<string, number>();
  onTestFinished(({ task }) => {
    // A property that fails stops early, so its counts mean nothing.
    if (task.result?.state !== 'pass') return;
    for (const [name, least] of Object.entries<number>(minima)) {
      expect(counts.get(name) ?? 0, `times that "${name}" was reached`).toBeGreaterThanOrEqual(
        least,
      );
    }
  });
  return (name) => void counts.set(name, (counts.get(name) ?? 0) + 1);
}
