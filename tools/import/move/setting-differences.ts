import { currentName } from '../core/definition-facts.ts';
import { isMissingMode } from '../core/other-dialects.ts';
import type { OldServer } from '../old-server.ts';
import type { ImportReport } from '../report.ts';
import type { RunSql } from './sql.ts';

// The data is equal after a cutover, but these settings make the same statement store or find
// something else.

const names = [
  'sql_mode',
  'explicit_defaults_for_timestamp',
  'lower_case_table_names',
  'collation_server',
  'transaction_isolation',
];

export async function printSettingDifferences(
  server: OldServer,
  cluster: RunSql,
  report: Pick<ImportReport, 'field'>,
): Promise<void> {
  const theirs = await readSettings((sql) => server.query(sql));
  const ours = await readSettings(cluster);
  const lines = [...theirs]
    .filter(([name, value]) => ours.get(name) !== value)
    .map(
      ([name, value]) =>
        `${name} is "${value}" at the source, and "${ours.get(name)}" in the cluster`,
    );
  report.field('Settings', ...lines);
}

/** A time zone is given by its offsets in January and July, because SYSTEM can mean any zone. */
async function readSettings(run: RunSql): Promise<ReadonlyMap<string, string>> {
  const rows = await run(`SHOW GLOBAL VARIABLES WHERE Variable_name IN ('${names.join("', '")}')`);
  const settings = new Map(
    rows.map((row) => {
      const parts = String(row['Value'])
        .split(',')
        .filter((mode) => !isMissingMode(mode));
      return [String(row['Variable_name']), parts.join().replace(/^utf8_.*/, currentName)];
    }),
  );
  const offsets = ['01', '07'].map((month) => {
    const utc = `CONCAT(YEAR(UTC_DATE()), '-${month}-15 00:00:00')`;
    return `TIME_FORMAT(TIMEDIFF(CONVERT_TZ(${utc}, '+00:00', @@GLOBAL.time_zone), ${utc}), '%H:%i') AS m${month}`;
  });
  const [zone = {}] = await run(`SELECT ${offsets.join(', ')}`);
  const signed = Object.values(zone).map((offset) => String(offset).replace(/^\d/, '+$&'));
  return settings.set('time_zone', [...new Set(signed)].join(' or '));
}
