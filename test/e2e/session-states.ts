import type { Connection, FieldPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';

/** A text is sent as a query, and `{ prepared }` as a prepared statement that stays open. */
type Step = string | { readonly prepared: string };

/** State that a session can have when a switchover comes. */
export interface SessionStateCase {
  readonly name: string;
  readonly setUp: readonly Step[];
  /** Statements whose answers depend on that state. Without them, the session must end. */
  readonly probe?: readonly Step[];
}

export const sessionStateSchema: readonly string[] = [
  'CREATE DATABASE `züge`',
  'CREATE TABLE moves.one (id INT PRIMARY KEY)',
  'INSERT INTO moves.one VALUES (1)',
  "CREATE PROCEDURE moves.begins() BEGIN START TRANSACTION; SIGNAL SQLSTATE '45000'; END",
  "CREATE PROCEDURE moves.prepares() PREPARE s FROM 'SELECT 1'",
  'CREATE PROCEDURE moves.protects() SET TRANSACTION READ ONLY',
  "CREATE PROCEDURE moves.sets() SET time_zone = '-03:00', @inside = 7",
];

const write = 'UPDATE one SET id = id';
const compare = { prepared: "SELECT 'a' = 'A' AS same, id FROM one" };

function userVariables(name: string, values: readonly string[]): SessionStateCase {
  const uses = (at: number): string =>
    `@v${at}, HEX(CAST(@v${at} AS BINARY)), COLLATION(@v${at}), JSON_ARRAY(IFNULL(@v${at}, 0))`;
  return {
    name,
    setUp: values.map((value, at) => `SET @v${at} = ${value}`),
    probe: values.map((_, at) => `SELECT ${uses(at)}`),
  };
}

function systemVariables(name: string, settings: Record<string, string>): SessionStateCase {
  const names = Object.keys(settings);
  return {
    name,
    setUp: names.map((each) => `SET SESSION ${each} = ${settings[each]}`),
    probe: [`SELECT @@${names.join(', @@')} LIMIT 1`],
  };
}

export const sessionStateCases: readonly SessionStateCase[] = [
  userVariables('integers and decimals', [
    '-9223372036854775808',
    'CAST(1 AS UNSIGNED)',
    '1 / 3',
    `-0.${'0'.repeat(29)}1`,
    `CAST(-${'9'.repeat(65)} AS DECIMAL(65))`,
  ]),
  userVariables('doubles', [
    '-1.2345678901234567e-300',
    '1.7976931348623157e308',
    '-0.00012345678901234567e0',
    '1e15',
    'CAST(0.1 AS FLOAT)',
    'ROUND(1e0 / 3, 2)',
  ]),
  userVariables('strings', [
    "''",
    "x''",
    "'12'",
    "CAST('12' AS BINARY)",
    "_utf16 x'd83dde00'",
    "'ä ' COLLATE utf8mb4_de_pb_0900_ai_ci",
    "JSON_OBJECT('a', 1)",
    "DATE '2027-01-31'",
    'POINT(1, 2)',
  ]),
  userVariables('NULLs of each type', [
    'NULL',
    '(SELECT MAX(id) FROM one WHERE id < 0)',
    'CAST(NULL AS DECIMAL(5, 2))',
    'CAST(NULL AS DOUBLE)',
    'CONVERT(NULL USING latin1)',
  ]),
  {
    name: 'user variables with odd names',
    setUp: ["SET @`a``b` = 1, @'ä \\\\' = 2, @a.b = 3"],
    probe: ["SELECT @`a``b`, @'ä \\\\', @a.b"],
  },
  systemVariables('variables that change each other', {
    max_join_size: '1000000',
    sql_big_selects: 'ON',
    character_set_server: 'latin1',
    collation_server: 'latin1_bin',
  }),
  systemVariables('variables without a global value', {
    show_create_table_skip_secondary_engine: 'ON',
    use_secondary_engine: 'OFF',
    require_row_format: 'ON',
  }),
  systemVariables('variables that change how statements are read and answered', {
    sql_mode: "'ANSI,NO_BACKSLASH_ESCAPES'",
    character_set_client: 'gbk',
    character_set_results: 'NULL',
    collation_connection: 'utf16_bin',
    lc_messages: 'de_DE',
    sql_select_limit: '0',
    sql_quote_show_create: 'OFF',
    sql_safe_updates: 'ON',
    completion_type: "'RELEASE'",
    transaction_read_only: 'ON',
  }),
  {
    name: 'state that a procedure has set',
    setUp: ['CALL sets()', 'DO LAST_INSERT_ID(18446744073709551615)'],
    probe: ['SELECT @@time_zone, @inside, CAST(LAST_INSERT_ID() AS CHAR)'],
  },
  {
    name: 'a schema whose name is not ASCII',
    setUp: ['USE `züge`', 'SET NAMES latin1'],
    probe: ['SELECT HEX(DATABASE())'],
  },
  {
    name: 'no autocommit',
    setUp: ['SET autocommit = 0', compare, 'COMMIT'],
    probe: ['INSERT INTO one VALUES (2)', 'ROLLBACK', compare, 'COMMIT'],
  },
  {
    name: 'SET TRANSACTION',
    setUp: ['/* a */ SET TRANSACTION READ ONLY /* b */', 'SET @other = 1'],
    probe: ['BEGIN', write, 'COMMIT', write],
  },
  {
    name: 'SET TRANSACTION that is used up',
    setUp: ['SET TRANSACTION READ ONLY', 'BEGIN', 'COMMIT'],
    probe: [write],
  },
  {
    name: 'a statement that was prepared after SET NAMES',
    setUp: ['SET NAMES utf8mb4 COLLATE utf8mb4_bin', compare],
    probe: [compare],
  },
  ...[
    ['SET @@transaction_read_only = ON'],
    ['SET @a = 1; SET TRANSACTION /* report */ READ ONLY'],
    ['-- a\nSET TRANSACTION READ ONLY'],
    [{ prepared: 'SET TRANSACTION READ ONLY' }],
    ['CALL protects()'],
    ['SET TRANSACTION READ ONLY', 'INSERT INTO one VALUES (1)'],
    ['SET TRANSACTION READ ONLY', 'SET SESSION TRANSACTION READ WRITE'],
  ].map((setUp) => ({ name: JSON.stringify(setUp), setUp, probe: ['BEGIN', write, 'COMMIT'] })),
  {
    name: 'FOUND_ROWS(), read two statements later',
    setUp: ['SELECT SQL_CALC_FOUND_ROWS 1 FROM information_schema.COLLATIONS LIMIT 1'],
    probe: ['SET @other = 1', 'SELECT FOUND_ROWS()'],
  },
  {
    name: 'a temporary table that was dropped',
    setUp: ['CREATE TEMPORARY TABLE t (id INT)', 'DROP TEMPORARY TABLE t'],
    probe: ['SELECT * FROM t'],
  },
  {
    name: 'a PREPARE that was deallocated',
    setUp: [compare, 'CALL prepares()', 'DEALLOCATE PREPARE s'],
    probe: [compare, 'EXECUTE s'],
  },
  {
    name: 'a savepoint that a commit has ended',
    setUp: ['SET autocommit = 0', 'SAVEPOINT a', 'COMMIT'],
    probe: ['ROLLBACK TO a', 'COMMIT'],
  },
  { name: 'a savepoint before any table is used', setUp: ['SET autocommit = 0', 'SAVEPOINT a'] },
  { name: 'profiles', setUp: ['SET profiling = 1'] },
  { name: 'a transaction after an error', setUp: ['CALL begins()'] },
  {
    name: 'a prepared statement of another collation',
    setUp: [compare, "SET collation_connection = 'utf8mb4_bin'"],
  },
  {
    name: 'a prepared statement of another schema',
    setUp: [
      'SET session_track_schema = OFF',
      { prepared: 'SELECT DATABASE()' },
      'USE information_schema',
    ],
  },
  {
    name: 'a prepared statement that is rewritten',
    setUp: [{ prepared: 'SET default_tmp_storage_engine = MEMORY' }],
  },
  { name: 'PREPARE in a procedure', setUp: ['CALL prepares()'] },
  {
    name: 'a temporary table in memory',
    setUp: ['CREATE TEMPORARY TABLE t (id INT) ENGINE = MEMORY'],
  },
  { name: 'a user lock', setUp: ['DO GET_LOCK(UUID(), 0)'] },
  { name: 'LOCK TABLES', setUp: ['LOCK TABLES one READ'] },
  { name: 'HANDLER', setUp: ['HANDLER one OPEN'] },
  { name: 'a fixed clock', setUp: ['SET timestamp = 1000000000.5'] },
  { name: 'a fixed insert id', setUp: ['SET insert_id = 5'] },
  { name: 'a large user variable', setUp: ["SET @large = REPEAT('x', 70000)"] },
];

/** The rows and the column types of each answer, or its error. */
export async function answersTo(session: Connection, steps: readonly Step[]): Promise<unknown[]> {
  const answers: unknown[] = [];
  for (const step of steps) {
    const sent = typeof step === 'string' ? session.query(step) : session.execute(step.prepared);
    answers.push(await sent.then(([rows, fields]) => [rows, typesOf(fields)], messageOf));
  }
  return answers;
}

function typesOf(fields: readonly (FieldPacket | undefined)[] = []): unknown[] {
  return fields.map((field) => field?.columnType);
}
