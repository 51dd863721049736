import { spanText } from '../../base/span-text.ts';
import { isLike } from '../../mysql-bridge/formats/protocol/account-hosts.ts';
import type { FindingList } from './core/findings.ts';
import { objectLabel } from './core/statement-target.ts';
import type { OldServer } from './old-server.ts';

// What could make the copy of a server incomplete or useless, although no statement fails.

/** A server hides the objects for which an account lacks these privileges, without an error. */
const readPrivileges = ['SELECT', 'TRIGGER', 'EVENT'];
/** A low estimate of the speed of a copy. */
export const copyBytesPerSecond = 2e6;
/** Following must also be able to resume after an interruption. */
const spareSeconds = 6 * 3600;

export async function checkPrivileges(
  server: OldServer,
  schemas: readonly string[],
  findings: FindingList,
): Promise<void> {
  const grants = (await server.query('SHOW GRANTS')).map((row) => String(Object.values(row)[0]));
  for (const schema of schemas) {
    const held = grants.flatMap((grant) => privilegesOn(schema, grant));
    const lacking = readPrivileges.filter((privilege) => !held.includes(privilege));
    if (lacking.length === 0 || held.includes('ALL PRIVILEGES')) continue;
    const why = `${server.name} may not see all of its objects; grant it ${lacking.join(', ')} on the schema`;
    findings.refuse(objectLabel('schema', schema, ''), why);
  }
}

function privilegesOn(schema: string, grant: string): readonly string[] {
  const [, list = '', scope = ''] = /^GRANT (.*?) ON (\S.*)\.\* TO /s.exec(grant) ?? [];
  const pattern = scope.replaceAll(/^[`"]|[`"]$/g, '').replaceAll('``', '`');
  const isMatch = scope === '*' || isLike(schema.toLowerCase(), pattern.toLowerCase());
  return isMatch ? list.split(/, ?/) : [];
}

/** Warns if the source may purge the binlog that is written during a copy of this length. */
export async function checkRetention(
  server: OldServer,
  copySeconds: number,
  findings: FindingList,
): Promise<void> {
  const needed = copySeconds + spareSeconds;
  const { seconds, remedy } = await retentionOf(server, Math.ceil(needed / 86_400));
  if (seconds >= needed) return;
  const why = `it is kept for only ${spanText(1000 * seconds)}. If the copy or an interruption lasts longer, the import must start over. At the source, run ${remedy}`;
  findings.note("the source's binlog", why);
}

async function retentionOf(
  server: OldServer,
  daysWanted: number,
): Promise<{ readonly seconds: number; readonly remedy: string }> {
  // RDS and Aurora ignore MySQL's variables, and by default purge a binlog as soon as they can.
  const [rds] = await server
    .query("SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'")
    .catch(() => []);
  if (rds !== undefined) {
    const remedy = `CALL mysql.rds_set_configuration('binlog retention hours', ${daysWanted * 24})`;
    return { seconds: Number(rds['value']) * 3600, remedy };
  }
  const rows = await server.query("SHOW GLOBAL VARIABLES LIKE '%expire_logs%'");
  const values = new Map(rows.map((row) => [row['Variable_name'], row['Value']]));
  const seconds = Number(values.get('binlog_expire_logs_seconds') ?? 0);
  const kept = seconds || Number(values.get('expire_logs_days') ?? 0) * 86_400;
  const isPurged = kept > 0 && values.get('binlog_expire_logs_auto_purge') !== 'OFF';
  const setting =
    seconds > 0
      ? `binlog_expire_logs_seconds = ${daysWanted * 86_400}`
      : `expire_logs_days = ${daysWanted}`;
  return { seconds: isPurged ? kept : Number.POSITIVE_INFINITY, remedy: `SET GLOBAL ${setting}` };
}
