import { expect, test } from 'vitest';
import { latin1 } from '../../../../base/bytes.ts';
import { loggingScriptOf } from '../../../../proxy/core/guard/logging-script.ts';
import { StatementGuard } from '../../../../proxy/core/guard/statement-guard.ts';
import { writtenTextOf } from '../../../../proxy/core/guard/text-edits.ts';

// Which statements the proxy changes. `test/e2e/replay-statements.test.ts` runs them on servers.

test.each([
  ["DO 1; ALTER USER a IDENTIFIED BY '' PASSWORD EXPIRE", ["a IDENTIFIED BY ''"]],
  ["ALTER USER IF EXISTS a, b@'%' IDENTIFIED WITH p AS '', c", ["b@'%' IDENTIFIED WITH p AS ''"]],
  ["ALTER USER USER() IDENTIFIED BY ''", []],
  ["ALTER USER a IDENTIFIED BY '' REPLACE 'x'", []],
  ["ALTER USER a IDENTIFIED BY 'x' COMMENT ''", []],
  ["ALTER USER a IDENTIFIED BY '', a IDENTIFIED BY ''", []],
])('an empty password is written twice where that changes nothing: %s', (sql, clauses) => {
  const written = guardAfter(sql).rewrites.map(({ start, end, write }) =>
    write(sql.slice(start, end)),
  );
  expect(written).toEqual(clauses.map((clause) => `${clause}, ${clause}`));
});

test.each([
  ['`v` text', 'latin1', true],
  ['`v` text', 'ascii', false],
  ["`v` enum('?')", 'latin1', false],
  ["`v` float DEFAULT '1.23457'", 'latin1', false],
])('LIKE is replaced only where that is needed and exact: %s in %s', (column, set, isReplaced) => {
  const definition = `(\n  ${column}\n) ENGINE=InnoDB DEFAULT CHARSET=${set}`;
  const sent = ownStatements('CREATE TABLE d.t LIKE tmp', {
    'SHOW CREATE TABLE': ['tmp', `CREATE TEMPORARY TABLE \`tmp\` ${definition}`],
    'SHOW CREATE DATABASE': ['d', 'CREATE DATABASE `d` /*!40100 DEFAULT CHARACTER SET ascii */'],
    'SELECT @@character': ['utf8mb4', 'utf8mb4', 'utf8mb4', '', '1', '0'],
  });
  expect(sent.includes(`CREATE TABLE d.t ${definition}`)).toBe(isReplaced);
});

/** Returns what the proxy sends to MySQL 8.4. `answers` has a row for each statement prefix. */
function ownStatements(
  sql: string,
  answers: Readonly<Record<string, readonly string[]>>,
): readonly string[] {
  const guard = guardAfter(sql);
  if (guard.soleStatement === null) return [];
  const { statement, spans } = guard.soleStatement;
  const script = loggingScriptOf(statement, writtenTextOf(sql, spans))?.();
  const sent: string[] = [];
  for (let step = script?.next(); step?.done === false;) {
    const text = step.value;
    if (text !== null) sent.push(text);
    const rows = Object.entries(answers).flatMap(([start, row]) =>
      text?.startsWith(start) ? [row] : [],
    );
    step = script?.next({ bytes: new Uint8Array(), error: null, rows });
  }
  return sent;
}

function guardAfter(sql: string): StatementGuard {
  const guard = new StatementGuard({ access: 'read-write', reservedUsers: [] });
  guard.learn({ serverVersion: 80402 });
  guard.begin(latin1(sql), { isWhole: true, hasEscapes: true });
  return guard;
}
