import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { refusals } from '../oracle/documented.ts';
import { Oracle, type Verdict } from '../oracle/oracle.ts';
import { renderCounterexample, runCase, shrink } from '../oracle/search.ts';
import { basePortOf } from '../support/cluster-ports.ts';

// Always the same cases, so that a run fails only for what was changed. `npm run test:oracle`
// looks for new faults.

const seed = 1;
const caseCount = 50;
const shrinkMsMax = 60_000;

test('generated SQL gets the answers of a plain server, and leaves all nodes with its data', async () => {
  await using oracle = await Oracle.start({ basePort: basePortOf('oracle') });
  const verdicts: Verdict[] = [];
  for (let number = 1; number <= caseCount; number += 1) {
    const id = { seed, number };
    const verdict = await runCase(oracle, id);
    verdicts.push(verdict);
    const { finds, statements } = verdict;
    for (const find of finds)
      expect.fail(
        renderCounterexample(await shrink(oracle, { id, find, statements }, shrinkMsMax)),
      );
  }
  const sum = (count: (verdict: Verdict) => number): number =>
    verdicts.reduce((total, verdict) => total + count(verdict), 0);
  // A generator whose statements fail, or a cluster that is reseeded all the time, proves little.
  expect(sum((one) => one.succeeded) / sum((one) => one.statements.length)).toBeGreaterThan(0.7);
  expect(sum((one) => Number(one.isFullyCompared)) / caseCount).toBeGreaterThan(0.6);
  expect(verdicts.filter(({ reseeds }) => reseeds.length > 0).length).toBeLessThan(caseCount / 10);
});

test('each refusal that the oracle accepts is documented', () => {
  const page = readFileSync(new URL('../../docs/developing/sql.md', import.meta.url), 'utf8');
  for (const { code, subject } of refusals) {
    expect(page).toContain(code);
    expect(page).toContain(subject);
  }
});
