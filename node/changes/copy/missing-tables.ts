import { after, type Clock } from '../../../base/clock.ts';
import { cutText } from '../../../base/cut-text.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { ChangesError } from '../errors.ts';
import type { NodePorts } from '../node-turns.ts';
import type { TableChoice } from '../table-choice.ts';
import { CopySession } from './copy-session.ts';

// Asks the primary whether the tables that a consumer names exist. The log cannot tell a misspelled
// table from one that nobody changes.

/** A stream does not need the primary, so it waits no longer than this for the answer. */
const lookupMsMax = scaledDeadline(3000);
const listedCharactersMax = 1000;

/** The same choice, with its names spelled as this server stores them. */
export async function storedChoice(
  session: CopySession,
  choice: TableChoice,
): Promise<TableChoice> {
  const [setting] = (await session.query('SELECT @@lower_case_table_names')).flat();
  return choice.withLowerCase(setting !== '0');
}

/** The names that stand for neither a schema nor a table. A view does not count as a table. */
export async function missingNames(
  session: CopySession,
  { names }: TableChoice,
): Promise<readonly string[]> {
  if (names.length === 0) return [];
  const literals = names.map((name) => `x'${Buffer.from(name).toString('hex')}'`);
  const found = await session.query(`SELECT name FROM (
      SELECT CAST(SCHEMA_NAME AS BINARY) AS name FROM information_schema.SCHEMATA
      UNION ALL
      SELECT CAST(CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) AS BINARY) FROM information_schema.TABLES
      WHERE TABLE_TYPE = 'BASE TABLE'
    ) known WHERE name IN (${literals.join(', ')})`);
  const known = new Set(found.flat());
  return names.filter((name) => !known.has(name));
}

/** A missing table is not an error, because it may be created later, or be in the log only. */
export async function missingTableWarnings(
  choice: TableChoice,
  primary: NodePorts | null,
  clock: Clock,
): Promise<readonly string[]> {
  if (choice.names.length === 0) return [];
  const missing = primary === null ? null : await askPrimary(choice, primary, clock);
  const names = missing ?? choice.names;
  if (names.length === 0) return [];
  const all = names.join(', ');
  const list = all.length > listedCharactersMax ? `${cutText(all, listedCharactersMax)}…` : all;
  const warning =
    missing === null
      ? `the spelling of ${list} was not checked, because that needs the primary and the account administrator`
      : `there is no table or schema ${list} at present`;
  return [
    /[*%?]/.test(list)
      ? `${warning}. Wildcards are not supported: name each table, or its schema`
      : warning,
  ];
}

/** Null if no node gives the answer in time. */
async function askPrimary(
  choice: TableChoice,
  primary: NodePorts,
  clock: Clock,
): Promise<readonly string[] | null> {
  const endpoints = await primary.endpoints();
  const deadline = new AbortController();
  using stack = new DisposableStack();
  stack.defer(after(clock, lookupMsMax, () => deadline.abort()));
  for (const endpoint of endpoints) {
    try {
      using session = await CopySession.open(endpoint, primary.account, clock, deadline.signal);
      return await missingNames(session, await storedChoice(session, choice));
    } catch (thrown) {
      if (!(thrown instanceof ChangesError)) throw thrown;
      if (!thrown.retryable || deadline.signal.aborted) break;
    }
  }
  return null;
}
