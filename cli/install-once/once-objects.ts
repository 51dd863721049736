import { existsSync, readFileSync } from 'node:fs';
import { assert } from '../../base/assert.ts';

/** A table, procedure or event of `deploy/once.sql`. */
export interface OnceObject {
  readonly kind: string;
  readonly name: string;
  /** The statement that creates it in the current schema. */
  readonly sql: string;
}

/** The file's path in a checkout, and in a published package, where this module is in `dist/`. */
const paths = ['../../deploy/once.sql', '../../../deploy/once.sql'];

/** Returns the objects in the order of their creation. */
export function onceObjects(): readonly OnceObject[] {
  const file = paths.map((path) => new URL(path, import.meta.url)).find(existsSync);
  assert(file !== undefined, 'the package has deploy/once.sql');
  const statements = readFileSync(file, 'utf8').matchAll(
    /^(CREATE (\w+) .*? (once\w*).*?)\n\/\/$/gms,
  );
  return [...statements].map(([, sql = '', kind = '', name = '']) => ({
    kind: kind.toLowerCase(),
    name,
    sql,
  }));
}
