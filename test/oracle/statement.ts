/** Every case runs in this database, which is created before the case and dropped after it. */
export const database = 'shop_1';

/** The password of every account that a case creates. */
export const accountPassword = 'secret';

/** The time zones and the locales that cases use. */
export const timeZones: readonly string[] = ['+09:00', '-05:00', '+05:30', '+00:00'];
export const locales: readonly string[] = ['en_US', 'de_DE'];

/** This session has an account that may turn on invisible primary keys. */
export const builderSession = 3;

/** One request of a client, exactly as it is sent to the plain server and to the cluster. */
export interface Statement {
  /** Empty in place of a statement that is left out. */
  readonly sql: string;
  /** The session that sends it. Default: 0. */
  readonly session?: number;
  /** Sends it in a new session of this account instead. */
  readonly user?: string;
  /** Present if it is sent as a prepared statement of the binary protocol. */
  readonly parameters?: readonly string[];
  /** The next statement is sent without waiting for the answer, so the outcome is not fixed. */
  readonly isRacing?: boolean;
  /** The statement that a CALL or an EXECUTE runs. */
  readonly runs?: string;
  /** The table whose rows it numbers. */
  readonly numbers?: string;
}

export function quoteName(name: string): string {
  return /^[a-z][a-z0-9_]*$/.test(name) ? name : `\`${name.replaceAll('`', '``')}\``;
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** A line of SQL for a reader, with a comment if it is not simply sent as text in session 0. */
export function renderStatement(statement: Statement): string {
  const { sql, session = 0, user, parameters, isRacing } = statement;
  const notes = [
    ...(session === 0 ? [] : [`session ${session}`]),
    ...(user === undefined ? [] : [`as ${user}`]),
    ...(parameters === undefined ? [] : [['prepared', ...parameters.map(quoteText)].join(' ')]),
    ...(isRacing === true ? ['at the same time as the next'] : []),
  ];
  const text = sql.replace(/ {100,}/, (spaces) => ` /* ${spaces.length} spaces */ `);
  return notes.length === 0 ? `${text};` : `${text};  -- ${notes.join(', ')}`;
}
