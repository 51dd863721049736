import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { isRenewalDue } from '../../../node/identity/certificate-life.ts';
import { makeNodeCredentials } from '../../../node/identity/node-credentials.ts';

const dayMs = 24 * 60 * 60 * 1000;
const madeMs = Date.UTC(2049, 10, 1, 12);

test('a certificate is renewed while it holds for clocks that are wrong by a month', async () => {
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

test('a clock that was set back asks for new certificates: others take the old ones for later', () => {
  expect(isRenewalDue(madeMs, madeMs)).toBe(false);
  expect(isRenewalDue(madeMs, madeMs - dayMs)).toBe(true);
});
