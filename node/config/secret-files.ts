import { existsSync, readFileSync } from 'node:fs';
import { messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';

/**
 * The secret of the cluster: the first line of its file, byte for byte. Passwords of servers that
 * exist are derived from it, so it is never corrected.
 */
export function readSecret(path: string): string {
  return firstLine(readBytes(path).toString('utf8'), path);
}

/** The cluster secret that holds, and the one before while `FILE.old` has it. */
export interface ClusterSecrets {
  readonly secret: string;
  readonly oldSecret: string | null;
}

export function readSecrets(path: string): ClusterSecrets {
  const secret = readSecret(path);
  const oldPath = `${path}.old`;
  const old = existsSync(oldPath) ? readSecret(oldPath) : secret;
  return { secret, oldSecret: old === secret ? null : old };
}

/** A password from its file: the first line, in whatever encoding the file says that it has. */
export function readPassword(path: string): string {
  return firstLine(textOf(readBytes(path)), path);
}

/**
 * What editors add to a secret that nobody sees, by file. A node that has no data yet refuses it;
 * one that has goes on with what its server knows. FatalError CONFIG_INVALID for a file that cannot
 * be read.
 */
export function secretFileFaults(path: string, use: 'secret' | 'password'): readonly string[] {
  const encoding = use === 'secret' ? encodingOf(readBytes(path)) : null;
  return [
    ...(encoding === null ? [] : [`the secret file ${path} ${encoding}: save it as plain UTF-8`]),
    ...(hasBlankEnd(readPassword(path)) ? [blankText(path)] : []),
  ];
}

export function readExactPassword(path: string): string {
  return exactPassword(readPassword(path), path);
}

/** FatalError CONFIG_INVALID for a password, of that file, that begins or ends with a blank. */
export function exactPassword(password: string, path: string): string {
  if (hasBlankEnd(password)) throw new FatalError('CONFIG_INVALID', blankText(path));
  return password;
}

function hasBlankEnd(line: string): boolean {
  return line.trim() !== line;
}

function blankText(path: string): string {
  return `the first line of ${path} begins or ends with a blank, which would be part of the secret: remove it`;
}

function readBytes(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    const message = `cannot read the secret file ${path}: ${messageOf(cause)}`;
    throw new FatalError('CONFIG_INVALID', message, { cause });
  }
}

function firstLine(text: string, path: string): string {
  const [line = ''] = text.split(/\r?\n/);
  if (line === '') throw new FatalError('CONFIG_INVALID', `the secret file ${path} is empty`);
  return line;
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder(utf16Of(bytes) ?? 'utf-8').decode(bytes);
}

function utf16Of([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | null {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : null;
}

function encodingOf(bytes: Uint8Array): string | null {
  if (utf16Of(bytes) !== null || bytes.includes(0)) return 'is in UTF-16';
  const [first, second, third] = bytes;
  return first === 0xef && second === 0xbb && third === 0xbf
    ? 'begins with a byte-order mark'
    : null;
}
