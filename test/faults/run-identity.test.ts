import { expect, test } from 'vitest';
import { identityIn, isAlive, ownIdentity } from './site/run-identity.ts';

test('the name of a resource identifies the process of the run that created it', () => {
  const own = ownIdentity();

  expect(identityIn(`${own.name}-n1`)).toEqual(own);
  expect(isAlive(own)).toBe(true);
});

test('a process that reuses the id of an earlier run is not mistaken for that run', () => {
  const own = ownIdentity();

  expect(isAlive({ ...own, startedAt: '1' })).toBe(false);
});

test('names from other programs belong to no run', () => {
  for (const name of ['', 'tmpfs', 'binraft', 'binraft-n1', 'binraft-12-x', 'other-binraft-1-2']) {
    expect(identityIn(name)).toBeNull();
  }
});
