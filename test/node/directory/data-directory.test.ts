import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { replaceFileSync } from '../../../base/durable-files.ts';
import {
  claimDataDirectory,
  raiseFormat,
  readIdentity,
} from '../../../node/directory/data-directory.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const identity = { formatVersion: 3, clusterId: '12345678', node: 'n1' } as const;
const isRoot = process.getuid?.() === 0;

test('a data directory can be claimed repeatedly, and contains only its identity', () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'deep', 'data');
  claimDataDirectory(path, identity);
  claimDataDirectory(path, identity);
  expect(readdirSync(path)).toEqual(['node.json']);
  expect(JSON.parse(readFileSync(join(path, 'node.json'), 'utf8'))).toEqual(identity);
  expect(statSync(path).mode & 0o777).toBe(0o700);
});

test.each([
  ['another node', { node: 'n2' }, 'belongs to node n2'],
  ['another cluster', { clusterId: '87654321' }, 'of cluster 87654321'],
  ['another format', { formatVersion: 4 }, 'has format 4, this version reads 1 to 3'],
])('a data directory of %s is refused and left as it is', (_what, change, words) => {
  using directory = temporaryDirectory();
  const text = JSON.stringify({ ...identity, ...change });
  writeFileSync(join(directory.path, 'node.json'), text);
  expect(() => claimDataDirectory(directory.path, identity)).toThrow(
    expect.objectContaining({ code: 'DATA_FOREIGN', message: expect.stringContaining(words) }),
  );
  expect(readdirSync(directory.path)).toEqual(['node.json']);
  expect(readFileSync(join(directory.path, 'node.json'), 'utf8')).toBe(text);
});

test.each([1, 2])('a directory keeps format %i until it is raised', async (formatVersion) => {
  using directory = temporaryDirectory();
  writeFileSync(join(directory.path, 'node.json'), JSON.stringify({ ...identity, formatVersion }));

  claimDataDirectory(directory.path, identity);
  expect(readIdentity(directory.path)).toEqual({ ...identity, formatVersion });
  await raiseFormat(directory.path);
  expect(readIdentity(directory.path)).toEqual(identity);
});

test.each([['not JSON'], ['null'], ['{}'], ['[]'], ['']])(
  'an identity that reads %j is refused, not overwritten',
  (text) => {
    using directory = temporaryDirectory();
    writeFileSync(join(directory.path, 'node.json'), text);
    expect(() => claimDataDirectory(directory.path, identity)).toThrow(
      expect.objectContaining({ code: 'DATA_FOREIGN' }),
    );
    expect(readFileSync(join(directory.path, 'node.json'), 'utf8')).toBe(text);
  },
);

test('a file in place of the data directory is refused as not writable', () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'file');
  writeFileSync(path, '');
  for (const location of [path, join(path, 'below')]) {
    expect(() => claimDataDirectory(location, identity)).toThrow(
      expect.objectContaining({ code: 'DATA_NOT_WRITABLE' }),
    );
  }
});

// Root may write everywhere.
test.skipIf(isRoot)('a data directory without write access is refused', () => {
  using directory = temporaryDirectory();
  chmodSync(directory.path, 0o500);
  expect(() => claimDataDirectory(directory.path, identity)).toThrow(
    expect.objectContaining({ code: 'DATA_NOT_WRITABLE' }),
  );
  chmodSync(directory.path, 0o700);
});

test('a private file is readable by its owner alone, and replaced as a whole', () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'secret');
  writeFileSync(path, 'an older and much longer one', { mode: 0o644 });
  replaceFileSync(path, 'new');
  expect(readFileSync(path, 'utf8')).toBe('new');
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readdirSync(directory.path)).toEqual(['secret']);
});
