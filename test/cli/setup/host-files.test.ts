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
import { checkNoHostFiles, writeHostFiles } from '../../../cli/setup/host-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const files = new Map([
  ['cluster.secret', Buffer.from('secret\n')],
  ['app.password', Buffer.from('pass\n')],
]);
let directory: ReturnType<typeof temporaryDirectory>;
let config: string;

beforeEach(() => {
  directory = temporaryDirectory();
  config = join(directory.path, 'shop', 'node.yaml');
});

afterEach(() => directory[Symbol.dispose]());

test('only the owner can read the files of a host', () => {
  checkNoHostFiles(config);
  writeHostFiles(config, { node: 'n1' }, files);
  const names = readdirSync(join(directory.path, 'shop'));
  expect(names.sort()).toEqual(['app.password', 'cluster.secret', 'node.yaml']);
  for (const name of names)
    expect(statSync(join(directory.path, 'shop', name)).mode & 0o777, name).toBe(0o600);
  expect(readFileSync(config, 'utf8')).toMatch(/^# .*\nnode: n1\n$/);
});

test.skipIf(process.getuid?.() !== 0)(
  'files that root writes belong to the owner of the directory',
  () => {
    mkdirSync(join(directory.path, 'shop'));
    chownSync(join(directory.path, 'shop'), 54_321, 54_322);
    writeHostFiles(config, { node: 'n1' }, files);
    for (const name of ['cluster.secret', 'node.yaml'])
      expect(statSync(join(directory.path, 'shop', name))).toMatchObject({
        uid: 54_321,
        gid: 54_322,
      });
  },
);

test('no file is overwritten, and a failure leaves no partial set of files', () => {
  mkdirSync(join(directory.path, 'shop'));
  writeFileSync(join(directory.path, 'shop', 'app.password'), 'old');
  expect(() => checkNoHostFiles(config)).toThrow('app.password');
  expect(() => writeHostFiles(config, { node: 'n1' }, files)).toThrow('EEXIST');
  expect(readFileSync(join(directory.path, 'shop', 'app.password'), 'utf8')).toBe('old');
  expect(existsSync(join(directory.path, 'shop', 'cluster.secret'))).toBe(false);
});

test('a new node is refused if the data of an earlier one exists', () => {
  mkdirSync(join(directory.path, 'shop', 'data'), { recursive: true });
  expect(() => checkNoHostFiles(config)).not.toThrow();
  writeFileSync(join(directory.path, 'shop', 'data', 'node.json'), '{}');
  expect(() => checkNoHostFiles(config)).toThrow(join(directory.path, 'shop', 'data'));
});
