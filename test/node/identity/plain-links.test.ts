import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { arePlainLinksAllowed, PlainLinks, ruleAfter } from '../../../node/identity/plain-links.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

function opened(directory: string, isOld: boolean): PlainLinks {
  return new PlainLinks({ directory, isOld, logger: silentLogger });
}

test('the refusal of plaintext links is permanent, and spreads to peers', () => {
  const rules = ['unknown', 'allowed', 'refused'] as const;
  expect(rules.map((own) => rules.map((other) => ruleAfter(own, other)))).toEqual([
    ['unknown', 'allowed', 'refused'],
    ['allowed', 'allowed', 'refused'],
    ['refused', 'refused', 'refused'],
  ]);
});

test('the refusal survives a restart, also in a directory from before TLS', () => {
  using folder = temporaryFolder();
  opened(folder.path, true).refuse();
  const links = opened(folder.path, true);
  expect(links.rule).toBe('refused');
  links.hear('allowed');
  expect(opened(folder.path, true).rule).toBe('refused');
});

test('an emptied node adopts and stores the rule of its first peer', () => {
  using folder = temporaryFolder();
  const links = opened(folder.path, false);
  links.hear('unknown');
  expect(opened(folder.path, false).rule).toBe('unknown');
  links.hear('allowed');
  expect(opened(folder.path, false).rule).toBe('allowed');
});

test('the rule can be read from the data directory', () => {
  using folder = temporaryFolder();
  expect(arePlainLinksAllowed(folder.path)).toBe(true);
  const links = opened(folder.path, false);
  expect(arePlainLinksAllowed(folder.path)).toBe(false);
  links.hear('allowed');
  expect(arePlainLinksAllowed(folder.path)).toBe(true);
  links.refuse();
  expect(arePlainLinksAllowed(folder.path)).toBe(false);
});

test('a damaged file does not allow plaintext links', () => {
  using folder = temporaryFolder();
  writeFileSync(join(folder.path, 'links-without-tls'), 'allo');
  expect(opened(folder.path, true).rule).toBe('refused');
});
