import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { isRenewalDue } from '../../../node/identity/certificate-life.ts';
import { makeNodeCredentials } from '../../../node/identity/node-credentials.ts';

const dayMs = 24 * 60 * 60 * 1000;
const madeMs = Date.UTC(2049, 10, 1, 12);

test('until its renewal, a certificate is valid for clocks that are wrong by a month', async () => {
  const cluster = { secret: 'secret', clusterId: '12345678', node: 'n1' };
  const { certificate } = await makeNodeCredentials({ ...cluster, nowMs: madeMs });
  const { validFromDate, validToDate } = new X509Certificate(certificate);
  const lastDay = 61;
  expect(isRenewalDue(madeMs, madeMs + lastDay * dayMs)).toBe(false);
  expect(isRenewalDue(madeMs, madeMs + (lastDay + 1) * dayMs)).toBe(true);
  // It ends in 2050, from which on certificates write years with four digits.
  expect(validToDate.getTime() - madeMs).toBe(93 * dayMs);
  expect(validToDate.getTime()).toBeGreaterThan(madeMs + (lastDay + 31) * dayMs);
  expect(validFromDate.getTime()).toBe(madeMs - 31 * dayMs);
});

test('certificates are renewed when the clock is set back, because they may not be valid yet', () => {
  expect(isRenewalDue(madeMs, madeMs)).toBe(false);
  expect(isRenewalDue(madeMs, madeMs - dayMs)).toBe(true);
});
