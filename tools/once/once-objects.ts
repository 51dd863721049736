import { existsSync, readFileSync } from 'node:fs';
import { assert } from '../../base/assert.ts';

/** A table, procedure or event of `deploy/once.sql`. */
export interface OnceObject {
  readonly kind: string;
  readonly name: string;
  /** The statement that creates it in the current schema. */
  readonly sql: string;
}

/** In a checkout, and in a published package, where this file is below `dist/`. */
const places = ['../../deploy/once.sql', '../../../deploy/once.sql'];

/** In the order in which they are created. */
export function onceObjects(): readonly OnceObject[] {
  const file = places.map((place) => new URL(place, import.meta.url)).find(existsSync);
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
