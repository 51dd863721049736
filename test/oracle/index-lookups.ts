import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { Table } from './catalog.ts';
import { isDataError, readBytes } from './cells.ts';
import { database, locales, timeZones } from './statement.ts';

// The entries of an index on a computed value are in no row. Only a lookup shows them, and what
// they should be can depend on the settings of the session that wrote each row.

interface Lookups {
  readonly settings: string;
  /** The values for which the index gives another number of rows than a scan. */
  readonly contradictions: readonly string[];
}

const usualSettings = "time_zone = '+00:00', lc_time_names = 'en_US'";

/** Equal on two servers with the same rows only if their indexes have the same entries. */
export async function readLookups(root: Connection, table: Table): Promise<readonly string[]> {
  return (await lookUp(root, table)).flatMap(({ settings, contradictions }) =>
    contradictions.map((line) => `with ${settings}: ${line}`),
  );
}

/**
 * Whether the server's own indexes contradict its table, whatever settings a session has. MySQL
 * does that to itself when sessions write with different settings. The check may mark an index as
 * corrupt, so the case cannot go on after it has found one.
 */
export async function hasDamagedIndex(root: Connection, table: Table): Promise<boolean> {
  if (table.computedIndexes.length === 0) return false;
  const lookups = await lookUp(root, table);
  if (lookups.every(({ contradictions }) => contradictions.length > 0)) return true;
  const [report] = await root.query<RowDataPacket[]>(`CHECK TABLE ${nameOf(root, table)}`);
  return report.some(({ Msg_text: text }) => /corrupt/i.test(text));
}

async function lookUp(root: Connection, table: Table): Promise<readonly Lookups[]> {
  if (table.computedIndexes.length === 0) return [];
  const lookups: Lookups[] = [];
  await root.query('SET @mode_before_lookup = @@sql_mode');
  for (const settings of settingsFor(table)) {
    await root.query(`SET ${settings}`);
    const contradictions: string[] = [];
    for (const index of table.computedIndexes)
      contradictions.push(...(await contradictionsOf(root, nameOf(root, table), index)));
    lookups.push({ settings, contradictions });
  }
  await root.query(`SET ${usualSettings}, sql_mode = @mode_before_lookup`);
  return lookups;
}

/** All combinations of the settings that cases use, as far as they can matter for this table. */
function settingsFor({ columns, computedIndexes }: Table): readonly string[] {
  const types = columns.map(({ type }) => type).join();
  const texts = [...computedIndexes, ...columns].map(({ expression }) => expression).join();
  const zones = /timestamp/.test(types) ? timeZones : ['+00:00'];
  const names = /date_format|name\(/.test(texts) ? locales : ['en_US'];
  const modes = /time(?:stamp)?\(/.test(types) ? ['', 'TIME_TRUNCATE_FRACTIONAL'] : [''];
  return zones.flatMap((zone) =>
    names.flatMap((locale) =>
      modes.map(
        (mode) => `time_zone = '${zone}', lc_time_names = '${locale}', sql_mode = '${mode}'`,
      ),
    ),
  );
}

async function contradictionsOf(
  root: Connection,
  table: string,
  { name, expression }: Table['computedIndexes'][number],
): Promise<readonly string[]> {
  const count = (hint: string, test: string): string =>
    `(SELECT COUNT(*) FROM ${table} ${hint} WHERE ${expression} ${test})`;
  try {
    const scan = `SELECT DISTINCT CAST(QUOTE(${expression}) AS CHAR) FROM ${table} USE INDEX ()
      WHERE ${expression} IS NOT NULL`;
    // MySQL uses a functional index only for a literal of its own type.
    const literals = (await readBytes(root, scan))
      .map(([cell]) => String(cell))
      .flatMap((text) => (/^'-?[\d.]+'$/.test(text) ? [text, text.slice(1, -1)] : text))
      .sort();
    if (literals.length === 0) return [];
    // The ranges find entries that deleted rows have left behind.
    const tests = literals.flatMap((literal) =>
      ['=', '<', '>'].map((sign) => `${sign} ${literal}`),
    );
    const hints = [`FORCE INDEX (${root.escapeId(name)})`, 'USE INDEX ()'];
    const counts = tests.flatMap((test) => hints.map((hint) => count(hint, test)));
    const [found = []] = await readBytes(root, `SELECT ${counts}`);
    return tests.flatMap((test, at) => {
      const [byIndex, byScan] = found.slice(2 * at).map(String);
      return byIndex === byScan
        ? []
        : `${expression} ${test} has ${byIndex} rows by the index, and ${byScan} by a scan`;
    });
  } catch (thrown) {
    // A lost connection says nothing about the index.
    const { errno, sqlState } = thrown as Record<string, unknown>;
    if (typeof sqlState !== 'string' || sqlState.startsWith('08')) throw thrown;
    return isDataError(thrown) ? [] : [`a lookup of ${expression} fails with error ${errno}`];
  }
}

function nameOf(root: Connection, { name }: Table): string {
  return `${database}.${root.escapeId(name)}`;
}
