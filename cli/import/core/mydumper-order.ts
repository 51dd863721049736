/** A file in a directory that `mydumper` wrote. */
export interface MydumperFile {
  readonly name: string;
  readonly kind: 'schema' | 'table' | 'rows' | 'programs' | 'view' | 'triggers';
  /** The schema's name in file names. `mydumper` invents one for a name with unusual characters. */
  readonly schema: string;
}

const ending = /\.sql(?:\.gz|\.zst)?$/;
/** The first match counts. A file with none of these endings has rows. */
const endings = [
  ['schema', '-schema-create'],
  ['programs', '-schema-post'],
  ['view', '-schema-view'],
  ['triggers', '-schema-triggers'],
  ['table', '-schema'],
] as const;
/**
 * Rows come after the definition of their table. Routines come before the views that call them,
 * and triggers when all rows are there.
 */
const steps = { schema: 0, table: 1, rows: 1, programs: 2, view: 3, triggers: 4 } as const;

/** Returns the SQL files in an order in which a server can run them. */
export function filesInOrder(names: readonly string[]): readonly MydumperFile[] {
  const files = names
    .filter((name) => ending.test(name))
    .map((name) => {
      const stem = name.replace(ending, '');
      const [kind, suffix] = endings.find(([, end]) => stem.endsWith(end)) ?? ['rows', ''];
      return { name, kind, owner: stem.slice(0, stem.length - suffix.length) } as const;
    });
  const ownersOf = (kind: MydumperFile['kind']): ReadonlySet<string> =>
    new Set(files.filter((file) => file.kind === kind).map(({ owner }) => owner));
  const schemas = ownersOf('schema');
  const tables = ownersOf('table');
  return files
    .map(({ name, kind, owner }) => {
      const table = kind === 'rows' ? shortened(owner, tables) : owner;
      const schema = shortened(owner, schemas);
      // A blank comes before every character of a name.
      const place = `${steps[kind]}${table} ${kind === 'rows' ? name : ''}`;
      return { file: { name, kind, schema }, place };
    })
    .sort((left, right) => (left.place < right.place ? -1 : 1))
    .map(({ file }) => file);
}

/** Removes dot-separated parts from the end of a name until it is a known one. */
function shortened(owner: string, known: ReadonlySet<string>): string {
  let name = owner;
  while (!known.has(name) && name.includes('.')) name = name.slice(0, name.lastIndexOf('.'));
  return name;
}
