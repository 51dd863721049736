import * as fc from 'fast-check';
import type { Connection, FieldPacket } from 'mysql2/promise';

/** `#` stands for the number of the session, which has a row and a lock of its own. */
export type SessionStep =
  | string
  | { readonly execute: string }
  | { readonly close: string }
  | { readonly command: 'ping' | 'reset' | 'change user' };

export interface GeneratedSession {
  readonly steps: readonly SessionStep[];
  /** The number of steps before the switchover. */
  readonly cut: number;
  /** The other steps run during the switchover, instead of after it. */
  readonly isRacing: boolean;
  /** It has only steps that must not keep it from moving. */
  readonly isOrdinary: boolean;
}

const longName = '日'.repeat(60);

export const generatedSchema: readonly string[] = [
  'CREATE DATABASE other',
  'CREATE DATABASE made',
  'USE made',
  'CREATE TABLE own (id INT PRIMARY KEY, n INT)',
  'CREATE TABLE fixed (id INT PRIMARY KEY)',
  'INSERT INTO fixed VALUES (1), (2), (3), (4), (5), (6), (7)',
  'CREATE TRIGGER noted AFTER UPDATE ON own FOR EACH ROW SET @from_trigger = NEW.n',
  'CREATE FUNCTION found() RETURNS INT NO SQL RETURN FOUND_ROWS()',
  'CREATE PROCEDURE counts() SELECT ROW_COUNT()',
  'CREATE PROCEDURE reports() CALL counts()',
  'CREATE PROCEDURE skips() BEGIN IF FALSE THEN DELETE FROM own; END IF; SELECT ROW_COUNT(); END',
  'CREATE PROCEDURE diagnoses() BEGIN GET DIAGNOSTICS @a = ROW_COUNT; SELECT @a; END',
  'CREATE PROCEDURE writes() BEGIN DELETE FROM own WHERE id < 0; SELECT ROW_COUNT(); END',
  'CREATE FUNCTION seed() RETURNS INT NO SQL BEGIN SET rand_seed1 = 1, rand_seed2 = 2; RETURN 0; END',
  'CREATE PROCEDURE protects() SET TRANSACTION ISOLATION LEVEL SERIALIZABLE, READ ONLY',
  'CREATE PROCEDURE marks() SAVEPOINT a',
  'CREATE PROCEDURE seeds() SET rand_seed1 = 1, rand_seed2 = 2',
  `CREATE PROCEDURE sets() SET time_zone = '-03:00', @${longName}p = 7`,
  "CREATE PROCEDURE prepares() PREPARE s FROM 'SELECT 2'",
  `CREATE PROCEDURE fails() BEGIN
    SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SIGNAL SQLSTATE '45000'; END`,
];

const write = 'UPDATE made.own SET n = n + 1 WHERE id = #';
const compare = "SELECT 'a' = 'A', 1 || 0, COUNT(*) FROM fixed";
const dynamic = (text: string): string =>
  `SET @sql = ${text}; PREPARE d FROM @sql; EXECUTE d; DEALLOCATE PREPARE d`;

/** Drivers send these before they prepare statements. */
const settings: readonly SessionStep[] = [
  'SET NAMES utf8mb4 COLLATE utf8mb4_bin',
  '/*!40101 SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci */',
  "DO 0; SET collation_connection = 'utf8mb4_bin'",
  "SET sql_mode = 'PIPES_AS_CONCAT'",
  'SET autocommit = 0',
  'SET autocommit = 0',
  "SET session_track_system_variables = ''",
];

const ordinary: readonly SessionStep[] = [
  { command: 'ping' },
  { command: 'reset' },
  { execute: compare },
  { close: compare },
  { execute: write },
  write,
  'BEGIN',
  'START TRANSACTION READ ONLY',
  'COMMIT',
  'ROLLBACK',
  'SET autocommit = 1',
  "SHOW VARIABLES LIKE 'time_zone'",
  'SELECT missing',
  'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED',
  'SET SESSION TRANSACTION READ ONLY',
  'SET TRANSACTION ISOLATION LEVEL REPEATABLE READ',
  'SET TRANSACTION READ WRITE',
  'SET @a = 1; SET TRANSACTION /* report */ READ ONLY',
  "SET @@transaction_isolation = 'READ-COMMITTED'",
  'CALL made.protects()',
  'CALL made.fails()',
  'CALL made.sets()',
  'CALL made.writes()',
  'SELECT SQL_CALC_FOUND_ROWS * FROM made.fixed a, made.fixed b, made.fixed c LIMIT 0',
  'SELECT id FROM made.fixed',
  'SELECT FOUND_ROWS()',
  'SELECT made.found()',
  'DO LAST_INSERT_ID(#)',
  "SET @Ä = 'to @bob', @b = NULL",
  'SELECT MAX(id) / 3 INTO @b FROM made.fixed',
  `SET @${longName} = #`,
  dynamic("'SET @c = 2e0'"),
];

/** Each is a run of steps, so that state often meets the statement that shows it. */
const unusual: readonly (readonly SessionStep[])[] = [
  ...settings.map((setting) => [{ execute: compare }, setting]),
  ['USE other'],
  [{ command: 'change user' }],
  ['SET autocommit = 0', 'SAVEPOINT a'],
  ['SET autocommit = 0', 'CALL made.marks()', 'ROLLBACK WORK TO a'],
  ['CREATE TEMPORARY TABLE made.scratch (id INT)', 'DROP TEMPORARY TABLE made.scratch'],
  ["PREPARE s FROM 'SELECT 1'", 'DEALLOCATE PREPARE s'],
  ['CALL made.prepares()'],
  ["DO GET_LOCK('job #', 0)", 'DO RELEASE_ALL_LOCKS()'],
  ['LOCK TABLES made.fixed READ', 'SELECT n FROM made.own WHERE id = #', 'UNLOCK TABLES'],
  ['HANDLER made.fixed OPEN AS h', 'HANDLER h READ NEXT', 'HANDLER h CLOSE'],
  ['SET timestamp = 1000000000', 'SELECT NOW()', 'SET timestamp = DEFAULT'],
  ['SET rand_seed1 = 3, rand_seed2 = 4', 'SELECT RAND()'],
  ['CALL made.seeds()', 'SELECT RAND()'],
  ['SELECT made.seed()', 'SELECT RAND()'],
  [write, 'CALL reports()'],
  [write, 'CALL made.skips()'],
  [write, dynamic("CONCAT('SELECT ROW_', 'COUNT()')")],
  [write, 'CALL made.diagnoses()'],
  [write, 'SELECT ROW_COUNT /* of the write */ ()'],
  [write, 'CALL made.counts()'],
  ['DO 1 + "x"', 'SHOW /* all */ WARNINGS'],
  [dynamic("CONCAT('SET ', CHAR(64 USING utf8mb4), REPEAT('日', 60), 'd = 1')")],
];

/** Every session ends with these steps. */
export const finalSteps: readonly SessionStep[] = [
  'SELECT FOUND_ROWS(), DATABASE(), LAST_INSERT_ID()',
  'ROLLBACK TO a',
  'BEGIN',
  `SELECT ISOLATION_LEVEL, ACCESS_MODE FROM performance_schema.events_transactions_current
    WHERE THREAD_ID = PS_CURRENT_THREAD_ID()`,
  'SELECT n FROM made.own WHERE id = #',
  `SELECT @a, @b, @c, @sql, @from_trigger, @${longName}, @${longName}p, @${longName}d`,
  `SELECT @@autocommit, @@sql_mode, @@time_zone, @@collation_connection, @@transaction_isolation,
    @@transaction_read_only, @@innodb_strict_mode`,
  { execute: compare },
  'EXECUTE s',
  { command: 'change user' },
];

const ordinaryRun = fc.constantFrom(...ordinary).map((step) => [step]);

export const generatedSession: fc.Arbitrary<GeneratedSession> = fc.boolean().chain((isOrdinary) =>
  fc
    .record({
      first: fc.array(fc.constantFrom(...settings), { maxLength: 2 }),
      runs: fc.array(
        isOrdinary ? ordinaryRun : fc.oneof(ordinaryRun, fc.constantFrom(...unusual)),
        {
          minLength: 1,
          maxLength: 6,
        },
      ),
      position: fc.nat(1000),
      isRacing: fc.constantFrom(true, false, false, false),
    })
    .map(({ first, runs, position, isRacing }) => {
      // A driver's first query gives FOUND_ROWS() a defined value.
      const steps = ['SELECT 1', 'USE made', ...first, ...runs.flat()];
      return { steps, cut: steps.length - (position % runs.flat().length), isRacing, isOrdinary };
    }),
);

export const ended = 'the session has ended';

/** The rows and their types, the number of changed rows, the number of an error, or `ended`. */
export async function answerTo(
  session: Connection,
  step: SessionStep,
  number: number,
): Promise<unknown> {
  const query = (text: string) => ({
    sql: text.replaceAll('#', String(number)),
    rowsAsArray: true,
  });
  try {
    if (typeof step === 'string') return resultOf(await session.query(query(step)));
    if ('execute' in step) return resultOf(await session.execute(query(step.execute)));
    if ('close' in step) session.unprepare(query(step.close));
    else if (step.command === 'ping') await session.ping();
    else if (step.command === 'reset') await session.reset().then(() => session.query('SELECT 1'));
    else await session.changeUser({ database: 'made' }).then(() => session.query('SELECT 1'));
    return 'done';
  } catch (thrown) {
    const { errno, sqlState } = thrown as { errno?: number; sqlState?: string };
    return sqlState === undefined || sqlState === '08S01' ? ended : errno;
  }
}

function resultOf([rows, fields = []]: [unknown, (FieldPacket | undefined)[]?]): string {
  const types = fields.map((field) => field?.columnType);
  return JSON.stringify([rows, types], (_, value) => value?.affectedRows ?? value);
}
