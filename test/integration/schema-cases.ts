import type { RefusedForm } from '../../mysql-bridge/formats/schema/refused-form.ts';

// Schemas that have a refused form, and their neighbours that must stay allowed.

export interface RefusedCase {
  readonly kind: RefusedForm['kind'];
  /** Only the last of these completes the form. */
  readonly statements: readonly string[];
  /** The first version of MySQL that does not have the fault. */
  readonly until?: number;
}

const table = 'CREATE TABLE t (id INT PRIMARY KEY)';
const undo = 'SAVEPOINT s; ROLLBACK TO s';
const trigger = (body: string, when = 'BEFORE INSERT ON t', name = 'g'): string =>
  `CREATE TRIGGER ${name} ${when} FOR EACH ROW BEGIN ${body}; END`;
const procedure = (name: string, body: string): string =>
  `CREATE PROCEDURE ${name}() BEGIN ${body}; END`;
const fn = (body: string, name = 'f'): string =>
  `CREATE FUNCTION ${name}() RETURNS INT DETERMINISTIC BEGIN ${body}; RETURN 1; END`;

/** Each of the parts comes last once. */
function inAnyOrder(first: readonly string[], parts: readonly string[]): readonly string[][] {
  return parts.map((last) => [...first, ...parts.filter((part) => part !== last), last]);
}

const savepoints = [
  [table, trigger(undo)],
  [fn("DO 'it''s'; SAVEPOINT s; IF 1 THEN rollback /* a */ WORK to SAVEPOINT s; END IF")],
  [fn("DO ''''; ROLLBACK TO s; DO ''''")],
  ...inAnyOrder(
    [table],
    [trigger('CALL a'), procedure('a', 'CALL app.`É`(); CALL a()'), procedure('e', undo)],
  ),
  [procedure('other.p', undo), fn('CALL p()', 'other.f')],
];

const temporaryTables = [
  [fn('CREATE TEMPORARY TABLE IF NOT EXISTS x (a INT)')],
  ...inAnyOrder([table], [trigger('CALL p()'), procedure('p', 'DROP TEMPORARY TABLE x')]),
];

const dynamic = (before: string, between: string, after = 'DO 0'): string =>
  procedure('p', `${before}; PREPARE s FROM @ddl; ${between}; EXECUTE \`S\`; ${after}`);

const staleStatements = [
  [dynamic("SET sql_mode = 'ANSI_QUOTES'", "SET sql_mode = ''")],
  [dynamic('DO 0', 'IF @a THEN SET @b = 1, @@SESSION.time_zone := @zone; END IF')],
  [dynamic('DO 0', 'SET NAMES latin1; PREPARE other FROM @sql')],
];

const parent = 'CREATE TABLE p (id INT PRIMARY KEY, n INT)';
const cascade = 'FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE';
const child = (elements: string): string =>
  `CREATE TABLE c (id INT PRIMARY KEY, p INT, a INT, j JSON, email VARCHAR(99), ${elements})`;
const failing = child(`KEY i ((1 / a)), CONSTRAINT k ${cascade}`);
const handler = (conditions = 'SQLEXCEPTION'): string =>
  `DECLARE CONTINUE HANDLER FOR ${conditions} DO 0`;
const hiding = (sql = 'DELETE FROM p WHERE id = 1', conditions?: string): string =>
  fn(`${handler(conditions)}; ${sql}`);

const cascades = [
  ...inAnyOrder([parent], [failing, hiding()]),
  ...inAnyOrder(
    [parent, child('v INT AS (1 / a)'), hiding()],
    ['CREATE INDEX i ON c (a, V)', `ALTER TABLE c ADD ${cascade}`],
  ),
  [parent, child(cascade), hiding(), "ALTER TABLE c ADD KEY ((CAST(j->>'$.a' AS CHAR(2))))"],
  [parent, child(`d DOUBLE, KEY ((LOWER(d))), ${cascade}`), hiding()],
  [parent, failing, hiding('REPLACE p VALUES (1, 1)', 'NOT FOUND, SQLWARNING')],
  [parent, failing, hiding('DELETE x FROM c JOIN app.p AS x', 'SQLSTATE VALUE "22012"')],
  [parent, failing, fn(`DECLARE z CONDITION FOR 1365; ${handler('z')}; DELETE FROM p`)],
  ...inAnyOrder(
    [parent, failing, table],
    [
      trigger('CALL q()', 'AFTER UPDATE ON c', 'h'),
      procedure('q', `${handler()}; INSERT INTO t VALUES (1)`),
      trigger('SET @a = f()'),
      fn('DELETE FROM v'),
      'CREATE VIEW v AS SELECT id FROM p',
    ],
  ),
  [
    'CREATE TABLE top (id INT PRIMARY KEY)',
    parent,
    failing,
    hiding('DELETE FROM top'),
    'ALTER TABLE p ADD FOREIGN KEY (n) REFERENCES top (id) ON UPDATE SET NULL ON DELETE CASCADE',
  ],
  [parent, failing, table, hiding('DELETE FROM t'), 'RENAME TABLE t TO x, p TO t, x TO p'],
  ...inAnyOrder([parent], [failing, procedure('q', 'REPLACE INTO p VALUES (1, 2)')]),
  ...inAnyOrder([parent, table], [failing, trigger('DELETE p FROM c JOIN p', 'AFTER INSERT ON t')]),
];

const link = (key = ''): string =>
  `CREATE TABLE c (n INT, p INT NOT NULL, ${key} FOREIGN KEY (p) REFERENCES p (id) ON UPDATE CASCADE)`;
const rekey = 'UPDATE p SET n = 1, id = id + 1 WHERE n = 0';

const parentKeys = [
  ...inAnyOrder([parent], [link(), fn(rekey)]),
  [parent, link(), procedure('q', rekey), trigger('CALL q()', 'BEFORE DELETE ON c')],
  [parent, link(), fn('INSERT INTO p VALUES (1, 1) ON DUPLICATE KEY UPDATE id = 2')],
  [
    parent,
    'CREATE TABLE c (p INT, FOREIGN KEY (p) REFERENCES p (id) ON UPDATE SET NULL ON DELETE CASCADE)',
    fn(rekey),
  ],
  [parent, link('KEY (p), PRIMARY KEY (n),'), fn(rekey), 'ALTER TABLE c DROP PRIMARY KEY'],
  [parent, link('KEY (p), UNIQUE u (p),'), fn(rekey), 'DROP INDEX u ON c'],
  [parent, link('KEY (p), UNIQUE u (p),'), fn(rekey), 'ALTER TABLE c MODIFY p INT'],
];

const days = (elements: string): string =>
  `CREATE TABLE t (id INT PRIMARY KEY, d DATE, ${elements})`;
const day = 'w VARCHAR(20) AS (DAYNAME(d))';

const dayNames = [
  [days(`${day} STORED UNIQUE`)],
  [days('KEY ((MONTHNAME(d)))')],
  [days(`${day}, u VARCHAR(20) AS (UPPER(w))`), 'ALTER TABLE t ADD INDEX (u(3))'],
  [days("e DATE CHECK (DAYNAME(e) <> 'Sunday')")],
  [
    days("CONSTRAINT k CHECK (DAYNAME(d) <> 'Sunday') NOT ENFORCED"),
    'ALTER TABLE t ALTER CHECK k ENFORCED',
  ],
  [days(`${day} STORED`), 'ALTER TABLE t DROP id'],
  [days('x VARCHAR(20), KEY (x)'), `ALTER TABLE t CHANGE x ${day} STORED`],
  [`CREATE TABLE t (d DATE, ${day})`, 'ALTER TABLE t PARTITION BY KEY (w) PARTITIONS 2'],
];

const places = 'CREATE TABLE t (n INT, g POINT NOT NULL SRID 0, SPATIAL KEY (g))';

const spatialSearches = inAnyOrder(
  [places],
  [trigger('DO 0', 'AFTER DELETE ON t'), trigger('DO 0', 'AFTER UPDATE ON t', 'h')],
);

const ambiguousUpdates = [
  ['CREATE TABLE t (FTS_DOC_ID BIGINT UNSIGNED NOT NULL, a TEXT)'],
  ["CREATE TABLE t (d DATE, KEY ((DATE_FORMAT(d, '%M %Y'))))"],
  ['CREATE TABLE t (ts TIMESTAMP, d DATE AS (DATE(ts)), e DATE AS (d))', 'CREATE INDEX i ON t (e)'],
  ['CREATE TABLE p (id INT, KEY (id))', link()],
  [
    'CREATE TABLE p (id INT, KEY k (id), UNIQUE u (id))',
    link(),
    'ALTER TABLE p ALTER INDEX u INVISIBLE',
  ],
];

function casesOf(
  kind: RefusedCase['kind'],
  all: readonly string[][],
  until = Infinity,
): RefusedCase[] {
  return all.map((statements) => ({ kind, statements, until }));
}

export const refusedCases: readonly RefusedCase[] = [
  ...casesOf('rollback-to-savepoint', savepoints),
  ...casesOf('temporary-table', temporaryTables),
  ...casesOf('hidden-cascade-error', cascades, 90_600),
  ...casesOf('changed-parent-key', parentKeys),
  ...casesOf('stale-statement', staleStatements),
  ...casesOf('name-of-day', dayNames),
  ...casesOf('spatial-search', spatialSearches),
  ...casesOf('ambiguous-update', ambiguousUpdates, 90_300),
];

export const allowedCases: readonly (readonly string[])[] = [
  [table, trigger('SAVEPOINT s; RELEASE SAVEPOINT s')],
  [table, trigger("SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'can''t ROLLBACK TO a draft'")],
  [
    table,
    procedure('p', `${undo}; CREATE TEMPORARY TABLE x (a INT)`),
    procedure('q', 'CALL p()'),
    trigger('CALL r()'),
  ],
  [dynamic("SET sql_mode = ''", 'SET @sql_mode = @@sql_mode', 'SET sql_mode = @sql_mode')],
  [dynamic('DO 0', "UPDATE users SET time_zone = 'UTC'; DO CAST(1 AS CHAR CHARACTER SET latin1)")],
  [dynamic('DO 0', 'SET time_zone = @zone; PREPARE s FROM @ddl')],
  [procedure('other.p', undo), procedure('p', 'DO 0'), fn('CALL p()')],
  [procedure('p', undo), 'DROP PROCEDURE p', fn('CALL p(); DELETE FROM x')],
  [`CREATE EVENT e ON SCHEDULE EVERY 1 DAY DISABLE DO BEGIN ${undo}; END`],
  [parent, failing, fn('DELETE FROM p'), procedure('q', `${handler()}; SET @a = f()`)],
  [parent, failing, hiding('DELETE c FROM c JOIN p; UPDATE p SET id = REPLACE(n, 1, 2)')],
  [parent, failing, hiding(undefined, "NOT FOUND, 1062, SQLSTATE '45000'")],
  [
    parent,
    failing,
    fn('DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN SET @a = 1; RESIGNAL; END; DELETE FROM p'),
  ],
  [
    parent,
    child(`KEY ((LOWER(email))), v INT AS (1 / a), s INT AS (1 / a) STORED, KEY (s), ${cascade}`),
    hiding(),
  ],
  [parent, child('KEY ((1 / a)), FOREIGN KEY (p) REFERENCES p (id) ON DELETE SET NULL'), hiding()],
  [
    parent,
    failing,
    'ALTER TABLE c DROP FOREIGN KEY k',
    hiding(),
    `ALTER TABLE c ADD ${cascade}, DROP INDEX i`,
  ],
  // The trigger of pt-online-schema-change.
  [
    parent,
    failing,
    table,
    trigger(`DECLARE CONTINUE HANDLER FOR 1146 BEGIN END; DELETE IGNORE FROM p WHERE id = NEW.id`),
  ],
  [parent, link(), fn('UPDATE p SET n = id WHERE id = 1; SELECT id INTO @a FROM p FOR UPDATE')],
  [parent, link(), table, fn('UPDATE t AS a JOIN p ON 1 SET a.id = p.id')],
  [parent, link(), trigger(rekey, 'AFTER UPDATE ON c')],
  [
    parent,
    link('PRIMARY KEY (n),'),
    fn(rekey),
    'ALTER TABLE c ADD PRIMARY KEY (n, p), DROP PRIMARY KEY',
  ],
  [
    days(`${day} STORED, v VARCHAR(20) AS (MONTHNAME(d)), KEY ((DATE_FORMAT(d, '%W')))`),
    'CREATE TABLE u LIKE t',
  ],
  ["CREATE TABLE t (dayname VARCHAR(20), KEY (dayname(3)), CHECK (dayname <> 'DAYNAME('))"],
  [places, trigger('DO 0', 'AFTER DELETE ON t')],
  [parent, failing, procedure('q', "DELETE IGNORE p FROM c JOIN p; DO REPLACE('p', 'p', 'q')")],
  [
    `CREATE TABLE t (ts TIMESTAMP, d DATE AS (DATE(ts)) STORED, e DATE AS (d), KEY (d), KEY (e),
      KEY ((DATE_FORMAT(ts, '%Y-%m'))))`,
  ],
  ['CREATE TABLE p (id INT UNIQUE)', link(), 'ALTER TABLE p RENAME COLUMN id TO code, RENAME TO q'],
];
