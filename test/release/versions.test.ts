import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packageVersion } from '../../node/version.ts';
import {
  packageNameOf,
  readLock,
  unlockedPackages,
  versionMismatches,
} from '../../release/versions.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const checkout = join(import.meta.dirname, '../..');

test('every dependency is bundled, or is pinned to its tested version', () => {
  const fetched = [...readLock(checkout)].filter(([, { dev, inBundle }]) => !dev && !inBundle);
  const pinned = fetched
    .flatMap(([, each]) => Object.entries({ ...each.dependencies, ...each.optionalDependencies }))
    .map(([name, range]) => `${name}@${range}`);
  const tested = fetched
    .filter(([path]) => path !== '')
    .map(([path, { version }]) => `${packageNameOf(path)}@${version}`);
  expect(tested.length).toBeGreaterThan(0);
  expect(tested.filter((each) => !pinned.includes(each))).toEqual([]);
});

test('no bundled dependency is for one platform only', () => {
  expect([...readLock(checkout)].filter(([, each]) => each.inBundle && 'cpu' in each)).toEqual([]);
});

test('a package of an untested version is found, also inside another package', () => {
  using directory = temporaryDirectory();
  for (const [path, version] of [
    ['node_modules/binraft', packageVersion],
    ['node_modules/binraft/node_modules/@grpc/grpc-js', '0.0.1'],
  ] as const) {
    mkdirSync(join(directory.path, path), { recursive: true });
    const manifest = JSON.stringify({ name: packageNameOf(path), version });
    writeFileSync(join(directory.path, path, 'package.json'), manifest);
  }
  expect(unlockedPackages(checkout, directory.path)).toEqual(['@grpc/grpc-js@0.0.1']);
});

test('the lock file has every installed package, also one with an alias', () => {
  expect(unlockedPackages(checkout, checkout)).toEqual([]);
});

test('the package, its lock file and the chart have one version', () => {
  expect(versionMismatches(checkout, packageVersion)).toEqual([]);
  expect(versionMismatches(checkout, '0.0.1')).toHaveLength(3);
});
