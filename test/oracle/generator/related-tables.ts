import * as fc from 'fast-check';
import type { Catalog } from '../catalog.ts';
import { quoteName } from '../statement.ts';
import { at, position, sometimes, type Writer, weighted, words } from './choices.ts';
import { neighbourhoodOf } from './close-values.ts';
import { columnType, keyParts, keyPositions, type NamedType } from './columns.ts';
import { newTableName } from './tables.ts';
import { familyOf } from './values.ts';

// Small tables with everything that an applier evaluates again: foreign keys, unique keys,
// generated columns, functional indexes and CHECK constraints.

const shortText: fc.Arbitrary<string> = fc
  .tuple(
    fc.constantFrom('VARCHAR(8)', 'CHAR(4)'),
    sometimes(
      2,
      'COLLATE utf8mb4_general_ci',
      'COLLATE utf8mb4_bin',
      'COLLATE utf8mb4_0900_as_cs',
      'COLLATE latin1_german1_ci',
    ),
  )
  .map((parts) => words(...parts));

const keyType: fc.Arbitrary<string> = weighted(
  [7, fc.constant('INT')],
  [3, shortText],
  [1, fc.constantFrom('DECIMAL(4, 1)', 'DOUBLE', 'TIMESTAMP', 'BINARY(2)')],
);

const valueType: fc.Arbitrary<string> = weighted(
  [4, fc.constant('INT')],
  [2, shortText],
  [4, fc.constantFrom('TIMESTAMP', 'TIMESTAMP(1)', 'TIMESTAMP ON UPDATE NOW()', 'DATETIME')],
  [1, fc.constantFrom('JSON', 'TEXT', 'DOUBLE', 'POINT NOT NULL SRID 0')],
  [1, columnType],
);

/** What follows the type of the column `id`. */
const keyAttributes: fc.Arbitrary<string> = weighted(
  [5, fc.constant('PRIMARY KEY')],
  [2, fc.constant('AUTO_INCREMENT PRIMARY KEY')],
  [3, fc.constant('UNIQUE')],
  [1, fc.constantFrom('NOT NULL UNIQUE', 'NOT NULL')],
  [2, fc.constant('')],
);

/** The table that is being defined. */
interface Draft {
  readonly name: string;
  readonly columns: readonly NamedType[];
  readonly uniqueKeys: readonly (readonly NamedType[])[];
}

/** Writes more parts of a definition. `suffix` makes the names of its new columns unique. */
type Addition = (draft: Draft, suffix: number, catalog: Catalog) => readonly string[];

const nothing: fc.Arbitrary<Addition> = fc.constant(() => []);

const action = (event: string): fc.Arbitrary<string> =>
  weighted(
    [2, fc.constant('')],
    [8, fc.constant(`ON ${event} CASCADE`)],
    [4, fc.constant(`ON ${event} SET NULL`)],
    [1, fc.constantFrom('RESTRICT', 'NO ACTION', 'SET DEFAULT').map((one) => `ON ${event} ${one}`)],
  );

const foreignKey: fc.Arbitrary<Addition> = fc
  .record({
    parent: position,
    mayBeOwn: weighted([3, fc.constant(false)], [1, fc.constant(true)]),
    isUnique: weighted([5, fc.constant(false)], [1, fc.constant(true)]),
    onDelete: action('DELETE'),
    onUpdate: action('UPDATE'),
  })
  .map((chosen) => (draft, suffix, catalog) => {
    const parents: readonly Draft[] = chosen.mayBeOwn ? [...catalog, draft] : catalog;
    const targets = parents.flatMap((parent) =>
      parent.uniqueKeys.map((columns) => ({ name: parent.name, key: columns })),
    );
    if (targets.length === 0) return [];
    const { name, key } = at(targets, chosen.parent);
    const own = key.map((_, part) => `r${suffix}${part || ''}`);
    const target = `${quoteName(name)} (${key.map((one) => quoteName(one.name)).join(', ')})`;
    return [
      ...key.map(({ type }, part) => `${own[part]} ${type}`),
      ...(chosen.isUnique ? [`UNIQUE (${own.join(', ')})`] : []),
      words(
        `FOREIGN KEY (${own.join(', ')}) REFERENCES ${target}`,
        chosen.onDelete,
        chosen.onUpdate,
      ),
    ];
  });

const index: fc.Arbitrary<Addition> = fc
  .tuple(fc.constantFrom('INDEX', 'UNIQUE'), keyPositions)
  .map(([kind, positions]) => ({ columns }) => {
    const { name, type } = at(columns, at(positions, 0));
    if (type.startsWith('POINT')) return [`SPATIAL INDEX (${name})`];
    if (type === 'JSON') return [`${kind} ((CAST(${name} -> '$[*]' AS UNSIGNED ARRAY)))`];
    if (type === 'TEXT' && kind === 'INDEX') return [`FULLTEXT (${name})`];
    return [`${kind} (${keyParts(columns, positions)})`];
  });

const computed: fc.Arbitrary<Addition> = fc
  .record({ source: position, formula: position, form: position })
  .map(({ source, formula, form }) => ({ columns }, suffix) => {
    const { name, type } = at(columns.slice(1), source);
    const [resultType, template] = at(familyOf(type).derived, formula);
    const expression = template.replace('$', name);
    const column = `g${suffix} ${resultType} AS (${expression})`;
    const forms = [
      `${column} STORED`,
      `${column} STORED, INDEX (g${suffix})`,
      `${column} STORED UNIQUE`,
      `${column} VIRTUAL`,
      `${column} VIRTUAL, INDEX (g${suffix})`,
      `UNIQUE ((${expression}))`,
      `CHECK (${at(neighbourhoodOf(type).conditions, formula).replace('$', name)})`,
    ];
    return [at(forms, form)];
  });

function createTableWith(...additions: readonly fc.Arbitrary<Addition>[]): fc.Arbitrary<Writer> {
  return fc
    .record({
      keyType,
      keyAttributes,
      valueTypes: fc.array(valueType, { minLength: 1, maxLength: 2 }),
      additions: fc.tuple(...additions),
    })
    .map((chosen) => (catalog) => {
      const id = {
        name: 'id',
        type: chosen.keyAttributes.includes('AUTO') ? 'INT' : chosen.keyType,
      };
      const others = chosen.valueTypes.map((type, offset) => ({
        name: at(['a', 'b'], offset),
        type,
      }));
      const draft: Draft = {
        name: newTableName(catalog, 0),
        columns: [id, ...others],
        uniqueKeys: /PRIMARY|UNIQUE/.test(chosen.keyAttributes) ? [[id]] : [],
      };
      const parts = [
        words(id.name, id.type, chosen.keyAttributes),
        ...others.map(({ name, type }) => `${name} ${type}`),
        ...chosen.additions.flatMap((add, offset) => add(draft, offset + 1, catalog)),
      ];
      return [`CREATE TABLE ${draft.name} (${parts.join(', ')})`];
    });
}

export const createRelatedTable: fc.Arbitrary<Writer> = createTableWith(
  weighted([1, nothing], [4, foreignKey]),
  weighted([4, nothing], [1, foreignKey]),
  weighted([2, nothing], [1, computed]),
  weighted([2, nothing], [1, index]),
);

/** Foreign keys make many writes fail, so other features get more of a trial without them. */
export const createIndependentTable: fc.Arbitrary<Writer> = createTableWith(
  weighted([1, nothing], [4, computed]),
  weighted([1, nothing], [1, computed]),
  weighted([1, nothing], [1, index]),
);
