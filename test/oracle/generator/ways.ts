import * as fc from 'fast-check';
import { database, quoteText, type Statement } from '../statement.ts';
import { type Step, type Writer, weighted } from './choices.ts';

/** A way to get a statement to the server. */
type Way = (sql: string) => readonly Statement[];

/** The proxy sees the statement itself. */
const direct =
  (wrap: (sql: string) => Statement): Way =>
  (sql) => [{ ...wrap(sql), ...numbering(sql) }];

/** The server puts the statement together, or finds it in a stored program. */
const indirect =
  (wrap: (sql: string) => readonly string[]): Way =>
  (sql) =>
    wrap(sql).map((one) =>
      /^(?:CALL|EXECUTE)/.test(one) ? { sql: one, runs: sql, ...numbering(sql) } : { sql: one },
    );

function numbering(sql: string): Pick<Statement, 'numbers'> {
  const numbers = /^ALTER TABLE (\S+) .*(?:AUTO_INCREMENT(?! =)|SERIAL)/.exec(sql)?.[1];
  return numbers === undefined ? {} : { numbers };
}

const asString = (sql: string): string => quoteText(sql.replaceAll('\\', '\\\\'));

const text: Way = direct((sql) => ({ sql }));

const prepared: Way = direct((sql) => ({ sql, parameters: [] }));

const amongOthers: readonly Way[] = [
  direct((sql) => ({ sql: `DO 0; ${sql}` })),
  direct((sql) => ({ sql: `USE ${database}; ${sql}` })),
  direct((sql) => ({ sql: `${sql}; SELECT ROW_COUNT(), LAST_INSERT_ID()` })),
];

const afterComments: readonly Way[] = [
  direct((sql) => ({ sql: `/* app; it's */ ${sql}` })),
  direct((sql) => ({ sql: `-- shutdown;\n${sql} # it's` })),
  direct((sql) => ({ sql: sql.includes('*/') ? sql : `/*!80000 ${sql} */` })),
  direct((sql) => ({ sql: `/*!99999 SELECT */ ${sql}` })),
  // The proxy holds back only the first 16 KiB of a command.
  direct((sql) => ({ sql: sql.replace(' ', ' '.repeat(17_000)) })),
];

const byPrepare: readonly Way[] = [
  indirect((sql) => [`PREPARE s FROM ${asString(sql)}`, 'EXECUTE s', 'DEALLOCATE PREPARE s']),
  indirect((sql) => [
    `SET @sql = ${asString(sql)}`,
    'PREPARE s FROM @sql',
    'EXECUTE s',
    'DEALLOCATE PREPARE s',
  ]),
];

const onTheServer: readonly Way[] = [
  indirect((sql) => [`CREATE PROCEDURE p() BEGIN ${sql}; END`, 'CALL p()', 'DROP PROCEDURE p']),
  ...byPrepare,
  indirect((sql) => [
    `CREATE PROCEDURE p() BEGIN SET @sql = ${asString(sql)}; PREPARE s FROM @sql; EXECUTE s; END`,
    'CALL p()',
    'DROP PROCEDURE p',
  ]),
];

const usualWay: fc.Arbitrary<Way> = weighted(
  [10, fc.constant(text)],
  [3, fc.constant(prepared)],
  [2, fc.constantFrom(...amongOthers)],
  [2, fc.constantFrom(...afterComments)],
  [2, fc.constantFrom(...onTheServer)],
);

/** For statements whose faults depend on how much of them the proxy can see. */
export const anyWay: fc.Arbitrary<Way> = weighted(
  [2, fc.constant(text)],
  [2, fc.constant(prepared)],
  [3, fc.constantFrom(...amongOthers)],
  [1, fc.constantFrom(...afterComments)],
  [8, fc.constantFrom(...onTheServer)],
);

export const mostlyPrepared: fc.Arbitrary<Way> = weighted(
  [1, anyWay],
  [2, fc.constantFrom(prepared, ...byPrepare)],
);

/** MySQL cannot prepare some of these, and a transaction or lock left open would block others. */
const controlsTransaction = /^(?:BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|(?:UN)?LOCK|SET autocommit)/;

/** For definitions of triggers and functions, which MySQL cannot prepare or run in a procedure. */
export function sentAsText(writer: fc.Arbitrary<Writer>): fc.Arbitrary<Step> {
  return writer.map((write) => (catalog) => write(catalog).flatMap(text));
}

/** Sends the statements of a writer in one of all ways. */
export function sent(
  writer: fc.Arbitrary<Writer>,
  way: fc.Arbitrary<Way> = usualWay,
): fc.Arbitrary<Step> {
  return fc.tuple(writer, way).map(
    ([write, send]) =>
      (catalog) =>
        write(catalog).flatMap((sql) => (controlsTransaction.test(sql) ? text(sql) : send(sql))),
  );
}
