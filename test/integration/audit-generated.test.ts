import * as fc from 'fast-check';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import { command } from '../proxy/core/wire.ts';
import { AuditedServer, bothWays, sqlCommand } from './audited-server.ts';

// Generated statements, whose records are compared with what the server has read and done.

let server: AuditedServer;

beforeAll(async () => {
  server = await AuditedServer.start();
}, 240_000);
afterAll(() => server?.[Symbol.asyncDispose]());

const modes = ['', 'ANSI_QUOTES', 'NO_BACKSLASH_ESCAPES', 'ANSI,NO_BACKSLASH_ESCAPES'];
const reset = command(CommandCode.resetConnection);

/** A string with this value in every SQL mode. */
function hex(text: string): string {
  return `CONVERT(0x${Buffer.from(text, 'latin1').toString('hex') || '20'} USING utf8mb4)`;
}

/** Each `§` becomes a word of its own, and each `¤` a number. The server decides what they are. */
const operands = [
  ...["'§'", '"§"', '`§`', '§', 'app.§', '@§', "N'§'", "_utf8mb4'§'", "'§' '§'"],
  ...[
    "'§''§'",
    '"§""§"',
    '`§``§`',
    "'§\\'",
    '"§\\"',
    '`§\\`',
    "'§\\', §, \\'§'",
    '"§\\", §, \\"§"',
  ],
  ...["'§\\\\'", "'§ -- §'", '"§ /* §"', '`§ # §`', "'§;§'", '$$§$$', '§$$', "'§\"§'", '"§\'§"'],
  ...['¤', '1.¤', '.¤e1', '¤e-2', '1.¤AND §', '0x¤', "x'¤'", 'app.¤', '@¤', '-¤', 'CHAR(¤)'],
  ...["§ /* §' */", '§ -- §"\n', '§ # §`\n', '/*!50000 § */', "/*!99999 §' */ §", '§--§'],
];
const forms = [
  'SELECT % FROM t WHERE % = %',
  'select(%),%,(%)',
  'UPDATE t SET definer = %, role = IF(%, 1, %)',
  'INSERT INTO t VALUES (%, %), (%, 1)',
  'DELETE FROM t WHERE engine = % AND EXISTS (SELECT %) OR %',
  'SET @password = (SELECT %), @b = (SELECT % + %)',
  'CREATE TABLE t AS SELECT %, TIME(%) FROM t WHERE definer = %',
];

/** Ways in which a session gets its SQL mode. The node can know it in those that are `known`. */
const waysToMode: Readonly<Record<string, (mode: string, sql: string) => readonly string[]>> = {
  'known: the default of the server': (_, sql) => [sql],
  'known: an earlier command': (mode, sql) => [`SET sql_mode = CONCAT('${mode}')`, sql],
  'known: the same command': (mode, sql) => [`SET @@sql_mode := '${mode}'; ${sql}`],
  'known: a variable to prepare': (mode, sql) => [
    `SET sql_mode = '${mode}', @q = ${hex(sql)}`,
    'PREPARE s FROM @q',
    'EXECUTE s',
  ],
  'known: a procedure that sets another': (mode, sql) => [
    `SET sql_mode = '${mode}'`,
    `CALL ${mode.includes('BACKSLASH') ? 'escapes' : 'no_escapes'}()`,
    sql,
  ],
  computed: (mode, sql) => [`SET sql_mode = CONCAT('${mode}'); ${sql}`],
  unreported: (mode, sql) => [
    "SET session_track_system_variables = ''",
    `SET sql_mode = CONCAT('${mode}')`,
    sql,
  ],
};

/** The markers that the server takes for names; null if it cannot parse the statement. */
async function namesIn(sql: string, mode: string): Promise<readonly string[] | null> {
  await server.root.query(`SET SESSION sql_mode = '${mode}'`);
  const asked = server.root.query<RowDataPacket[]>(`SELECT STATEMENT_DIGEST_TEXT(${hex(sql)}) d`);
  const digest = await asked.then(([[row]]) => String(row?.['d'])).catch(() => null);
  await server.root.query('SET SESSION sql_mode = DEFAULT');
  if (digest === null) return null;
  // A digest hides the names of user variables too.
  return markersIn(sql).filter((marker) => digest.includes(marker) || sql.includes(`@${marker}`));
}

function markersIn(text: string): readonly string[] {
  return [...text.matchAll(/mark\d{6}|77\d{6}/g)].map(([marker]) => marker);
}

describe.each(bothWays)('%s', (_title, node) => {
  test.each(modes)(
    'under the default mode "%s", no value is recorded and no name is lost',
    async (defaultMode) => {
      await server.reset();
      await server.root.query(`SET GLOBAL sql_mode = '${defaultMode}';
      CREATE PROCEDURE app.escapes() SET sql_mode = '';
      CREATE PROCEDURE app.no_escapes() SET sql_mode = 'NO_BACKSLASH_ESCAPES'`);
      const arbitrary = fc.record({
        form: fc.constantFrom(...forms),
        parts: fc.array(fc.constantFrom(...operands), { minLength: 3, maxLength: 3 }),
        way: fc.constantFrom(...Object.keys(waysToMode)),
        chosenMode: fc.constantFrom(...modes),
      });
      let markers = 100_000;
      const samples = await fc.sample(arbitrary, { numRuns: 1600 });
      const cases = samples.filter((_, at) => at % 4 === modes.indexOf(defaultMode));
      const sent = cases.map(({ chosenMode, form, parts, way }) => ({
        way,
        mode: way.includes('default') ? defaultMode : chosenMode,
        sql: form
          .replaceAll('%', () => parts.shift() ?? '')
          .replaceAll(/[§¤]/g, (kind) => `${kind === '§' ? 'mark' : '77'}${markers++}`),
      }));
      const commands = sent.flatMap(({ mode, sql, way }) => [
        ...(waysToMode[way]?.(mode, sql) ?? []).map(sqlCommand),
        reset,
      ]);
      await server.sendBytes(node, commands, { user: 'watched_raw' });
      const recorded = new Set(markersIn(JSON.stringify(await server.recorded())));

      const counts = { parsed: 0, names: 0, unread: 0 };
      for (const { mode, sql, way } of sent) {
        const names = await namesIn(sql, mode);
        const shown = markersIn(sql).filter((marker) => recorded.has(marker));
        const title = `${way}, "${mode}": ${sql}`;
        const isWhole = way.startsWith('known') || shown.length === (names ?? []).length;
        expect(shown, title).toEqual(isWhole ? (names ?? []) : names?.slice(0, shown.length));
        counts.parsed += Number(names !== null);
        counts.names += shown.length;
        counts.unread += Number(!isWhole);
      }
      expect(counts.parsed).toBeGreaterThan(200);
      expect(counts.names).toBeGreaterThan(200);
      expect(counts.unread).toBeGreaterThan(5);
      const unread = (await server.recorded()).filter((line) => line.unread);
      expect(unread.length).toBeGreaterThanOrEqual(counts.unread);
    },
  );

  const changes = [
    'CREATE TABLE § (id INT PRIMARY KEY)',
    'CREATE TABLE § (PRIMARY KEY (id)) SELECT 1 AS id',
    "CREATE TABLE § (PRIMARY KEY (id)) SELECT 1 AS id, 'hunter2'",
    "CREATE USER § IDENTIFIED BY 'hunter2'",
    'CREATE USER § IDENTIFIED BY RANDOM PASSWORD',
    'ANALYZE TABLE t, §',
    'DROP TABLE IF EXISTS §',
  ];
  const others = [
    'DO 1',
    'TABLE t',
    "REPLACE t VALUES (1, 'caf\xc3\xa9\\'')",
    'BEGIN; REPLACE t VALUES (2, UUID())',
    'CALL run_all(NULL, NULL)',
  ];
  const built = (sql: string): string => `SET @q = ${hex(sql)}; PREPARE s FROM @q; EXECUTE s`;
  const ways: readonly ((sql: string) => string)[] = [
    (sql) => sql,
    built,
    (sql) => `PREPARE s FROM "${sql}"; EXECUTE s`,
    (sql) => `CALL run_all(${hex(sql)}, ${hex('TABLE t')})`,
    (sql) => built(`CALL run_all(${hex('DO 1')}, ${hex(sql)})`),
    (sql) =>
      `CALL sys.execute_prepared_stmt(${hex(sql.replace(/(TABLE|EXISTS) (?=m)/, '$1 app.'))})`,
  ];
  const endings = ['', '; DO nothing', `; CALL run_all(${hex('DO 1')}, ${hex('DO nothing')})`];

  test.each([true, false])(
    'each change has one record with its text and its GTID (OK for EOF: %s)',
    async (deprecatesEof) => {
      await server.reset();
      const run = (name: string): string =>
        `SET @r = IFNULL(${name}, 'DO 1'); PREPARE r FROM @r; EXECUTE r;`;
      await server.root.query(
        `CREATE PROCEDURE app.run_all(a TEXT, b TEXT) BEGIN ${run('a')} ${run('b')} END`,
      );
      await server.recorded();
      server.loggedGtids = [];
      server.text = '';
      const change = fc.record({ sql: fc.constantFrom(...changes), way: fc.constantFrom(...ways) });
      const statement = fc.oneof(change, fc.constantFrom(...others));
      const arbitrary = fc.tuple(
        fc.array(statement, { minLength: 1, maxLength: 5 }),
        fc.constantFrom(...endings),
      );
      const prefix = `mark_${node}_${deprecatesEof}_`;
      let count = 0;
      const samples = await fc.sample(arbitrary, { numRuns: 120 });
      const commands = samples.map(([statements, ending]) => {
        const texts = statements.map((one) =>
          typeof one === 'string' ? one : one.way(one.sql.replace('§', `${prefix}${count++}`)),
        );
        return texts.join('; ') + ending;
      });
      await server.sendBytes(node, commands.map(sqlCommand), { deprecatesEof });

      const records = (await server.recorded()).filter(
        ({ audit, gtid, outcome, unread }) =>
          audit === 'change' && outcome === 'ok' && (gtid !== undefined || !unread),
      );
      const found = records.map(({ account, gtid, statement: text = '' }) => [
        account,
        gtid,
        Number(new RegExp(`${prefix}(\\d+)`).exec(text)?.[1]),
      ]);
      // The changes were committed in the order of their numbers.
      expect(server.loggedGtids).toHaveLength(count);
      expect(found).toEqual(server.loggedGtids.map((gtid, number) => ['raw', gtid, number]));
      expect(server.text).not.toContain('hunter2');
    },
  );
});
