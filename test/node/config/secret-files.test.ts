import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  readExactPassword,
  readPassword,
  readSecret,
  secretFileFaults,
} from '../../../node/config/secret-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const mark = '\u{feff}';
const bigEndian = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

test.each([
  ['with a line end of Windows', Buffer.from('päss\r\n')],
  ['with a byte-order mark', Buffer.from(`${mark}päss\n`)],
  ['in UTF-16', Buffer.from(`${mark}päss\r\n`, 'utf16le')],
  ['in UTF-16, big-endian', bigEndian(`${mark}päss\n`)],
])('a password saved %s is read correctly', (_, bytes) => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'app.password');
  writeFileSync(path, bytes);
  expect(readPassword(path)).toBe('päss');
});

test('invisible characters in a secret are reported by file, and the secret is not changed', () => {
  using directory = temporaryDirectory();
  const secretFile = join(directory.path, 'cluster.secret');
  const passwordFile = join(directory.path, 'app.password');
  writeFileSync(passwordFile, 'pass\n');
  writeFileSync(secretFile, 'secret\n');
  expect(secretFileFaults(secretFile, 'secret')).toEqual([]);
  expect(secretFileFaults(passwordFile, 'password')).toEqual([]);

  writeFileSync(passwordFile, `${mark}pass \n`);
  writeFileSync(secretFile, `${mark}secret\n`);
  expect(secretFileFaults(secretFile, 'secret')).toEqual([
    expect.stringContaining(`${secretFile} begins with a byte-order mark`),
  ]);
  expect(secretFileFaults(passwordFile, 'password')).toEqual([
    expect.stringContaining(`${passwordFile} begins or ends with a blank`),
  ]);
  expect(readSecret(secretFile)).toBe(`${mark}secret`);
  expect(readPassword(passwordFile)).toBe('pass ');
  expect(() => readExactPassword(passwordFile)).toThrow(/ends with a blank/);
});
