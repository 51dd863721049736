import { hash } from 'node:crypto';
import { escape as quote } from 'mysql2';
import { scaledDeadline } from '../../base/deadline.ts';
import { ErrorNumber } from '../formats/protocol/error-numbers.ts';
import type { SqlConnection } from '../server/connection/sql-connection.ts';
import type { SqlRow } from '../server/connection/sql-session.ts';
import { textOf } from '../server/control/server-facts.ts';
import { MySqlServerError } from '../server/errors.ts';
import type { ConsumerAccess, ConsumerIdentity, UserAtHost } from './consumer-access.ts';
import { parseGrants } from './grants.ts';
import { readAccountRights } from './read-rights.ts';
import { parseWayBack, wayBackSql, wayBackUser } from './way-back.ts';

// Asks the node's own server about accounts. These functions reject if it does not answer.

const timeoutMs = scaledDeadline(2000);

const accountSql = `SELECT account_locked AS locked, @@lower_case_table_names AS lower_case,
    @@mandatory_roles AS mandatory,
    HEX(IFNULL(authentication_string, '')) AS password,
    HEX(IFNULL(User_attributes->>'$.additional_password', '')) AS retained,
    IF(User = '${wayBackUser}', ${wayBackSql}, NULL) AS way_back,
    CONCAT_WS(' ', ssl_type + 0, HEX(ssl_cipher), HEX(x509_issuer), HEX(x509_subject)) AS required
  FROM mysql.user WHERE User = ? AND Host = ?`;

export async function readAccess(
  connection: SqlConnection,
  identity: ConsumerIdentity,
): Promise<ConsumerAccess> {
  const row = await readRow(connection, identity);
  if (row === undefined) return { kind: 'dropped' };
  if (row['locked'] !== 'N') return { kind: 'locked' };
  const roles = identity.roles.map(nameSql).join(', ');
  const sql = `SHOW GRANTS FOR ${nameSql(identity)}${roles && ` USING ${roles}`}`;
  try {
    const ask = (text: string): Promise<readonly SqlRow[]> => connection.query(text, { timeoutMs });
    const lines = await ask(sql);
    return {
      kind: 'open',
      ...parseGrants(lines.map((line) => String(Object.values(line)[0]))),
      rights: await readAccountRights(ask, identity, textOf(row, 'mandatory')),
      credentials: credentialsOf(row),
      isLowerCase: Number(row['lower_case']) !== 0,
      wayBack: parseWayBack(row['way_back']),
    };
  } catch (thrown) {
    const number = thrown instanceof MySqlServerError ? thrown.serverErrorNumber : null;
    if (number === ErrorNumber.nonexistingGrant) return { kind: 'dropped' };
    if (number === ErrorNumber.roleNotGranted) return { kind: 'role-lost' };
    throw thrown;
  }
}

async function readRow(
  connection: SqlConnection,
  { user, host }: UserAtHost,
): Promise<SqlRow | undefined> {
  const [row] = await connection.query(accountSql, { values: [user, host], timeoutMs });
  return row;
}

function credentialsOf(row: SqlRow): readonly string[] {
  const retained = textOf(row, 'retained');
  const passwords = [textOf(row, 'password'), ...(retained === '' ? [] : [retained])];
  return passwords.map((password) => hash('sha256', `${password} ${textOf(row, 'required')}`));
}

function nameSql({ user, host }: UserAtHost): string {
  return `${quote(user)}@${quote(host)}`;
}
