import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { codeOf, messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';

type Settings = Readonly<Record<string, unknown>>;

/**
 * Preserves the user's additions, such as `mysql.options`, when a `node.yaml` is rewritten. The
 * fields that `binraft up` sets take precedence. Throws the FatalError CONFIG_INVALID if the file
 * is not valid YAML, because its content would be lost.
 */
export function withKeptSettings(path: string, written: Settings): Settings {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return written;
    throw thrown;
  }
  try {
    // Only the command line decides the timings: without their option they return to the default.
    const { timings: _, ...kept } = joined({}, parse(text));
    return joined(written, kept);
  } catch (cause) {
    const message = `${path} is not YAML: ${messageOf(cause)}; correct it, or remove it to have a new one written`;
    throw new FatalError('CONFIG_INVALID', message, { cause });
  }
}

/** Merges recursively: all fields of `written`, and the other fields of `found`. */
export function joined(written: Settings, found: unknown): Settings {
  if (!isSettings(found)) return written;
  const kept = Object.entries(found).filter(([name]) => !(name in written));
  const all = Object.entries(written).map(([name, value]) => [
    name,
    isSettings(value) ? joined(value, found[name]) : value,
  ]);
  return Object.fromEntries([...all, ...kept]);
}

function isSettings(value: unknown): value is Settings {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
