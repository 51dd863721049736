import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkNoHostFiles, writeHostFiles } from '../../../tools/hosts/host-files.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const files = new Map([
  ['cluster.secret', Buffer.from('secret\n')],
  ['app.password', Buffer.from('pass\n')],
]);
let folder: ReturnType<typeof temporaryFolder>;
let config: string;

beforeEach(() => {
  folder = temporaryFolder();
  config = join(folder.path, 'shop', 'node.yaml');
});

afterEach(() => folder[Symbol.dispose]());

test('the files of a host are for their owner alone', () => {
  checkNoHostFiles(config);
  writeHostFiles(config, { node: 'n1' }, files);
  const names = readdirSync(join(folder.path, 'shop'));
  expect(names.sort()).toEqual(['app.password', 'cluster.secret', 'node.yaml']);
  for (const name of names)
    expect(statSync(join(folder.path, 'shop', name)).mode & 0o777, name).toBe(0o600);
  expect(readFileSync(config, 'utf8')).toMatch(/^# .*\nnode: n1\n$/);
});

test.skipIf(process.getuid?.() !== 0)('root writes for whoever the folder belongs to', () => {
  mkdirSync(join(folder.path, 'shop'));
  chownSync(join(folder.path, 'shop'), 54_321, 54_322);
  writeHostFiles(config, { node: 'n1' }, files);
  for (const name of ['cluster.secret', 'node.yaml'])
    expect(statSync(join(folder.path, 'shop', name))).toMatchObject({ uid: 54_321, gid: 54_322 });
});

test('nothing is ever replaced, and a half of the files never stays', () => {
  mkdirSync(join(folder.path, 'shop'));
  writeFileSync(join(folder.path, 'shop', 'app.password'), 'old');
  expect(() => checkNoHostFiles(config)).toThrow('app.password');
  expect(() => writeHostFiles(config, { node: 'n1' }, files)).toThrow('EEXIST');
  expect(readFileSync(join(folder.path, 'shop', 'app.password'), 'utf8')).toBe('old');
  expect(existsSync(join(folder.path, 'shop', 'cluster.secret'))).toBe(false);
});

test('the data of an earlier node keeps a new one away', () => {
  mkdirSync(join(folder.path, 'shop', 'data'), { recursive: true });
  expect(() => checkNoHostFiles(config)).not.toThrow();
  writeFileSync(join(folder.path, 'shop', 'data', 'node.json'), '{}');
  expect(() => checkNoHostFiles(config)).toThrow(join(folder.path, 'shop', 'data'));
});
