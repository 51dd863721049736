import { after, type Clock } from '../../../base/clock.ts';
import { cutText } from '../../../base/cut-text.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { storedName } from '../../../mysql-bridge/formats/sql/table-names.ts';
import { ChangesError } from '../errors.ts';
import type { MissingChanges } from '../missing-changes.ts';
import type { NodePorts } from '../node-turns.ts';
import { plainName, type TableChoice } from '../table-choice.ts';
import { CopySession } from './copy-session.ts';

// Asks the primary whether the tables that a consumer names exist. The log cannot tell a misspelled
// table from one that nobody changes.

/** A stream does not need the primary, so it waits no longer than this for the answer. */
const lookupMsMax = scaledDeadline(3000);
const listedCharactersMax = 1000;

interface MissingName {
  readonly name: string;
  /** Why the name is a mistake. Empty if it may be that of a former or a future table. */
  readonly mistake: string;
}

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
): Promise<readonly MissingName[]> {
  if (names.length === 0) return [];
  const folded = (name: string): string => storedName(name, true);
  const literals = names
    .flatMap((name) => [plainName(name), folded(plainName(name))])
    .map((name) => `x'${Buffer.from(name).toString('hex')}'`)
    .join(', ');
  const rows = await session.query(`SELECT name, isView FROM (
      SELECT SCHEMA_NAME AS name, 0 AS isView FROM information_schema.SCHEMATA
      UNION ALL
      SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME), TABLE_TYPE <> 'BASE TABLE'
      FROM information_schema.TABLES
    ) known
    WHERE CAST(name AS BINARY) IN (${literals}) OR CAST(LOWER(name) AS BINARY) IN (${literals})`);
  const isView = new Map(rows.map(([name = '', flag]) => [name, flag === '1']));
  const spellings = new Set(isView.keys().map(folded));
  const mistakeOf = (name: string): string => {
    if (isView.has(name)) return 'A view has no changes of its own';
    if (spellings.has(folded(name))) return 'Upper and lower case differ';
    return /[*%?]/.test(name) ? 'Wildcards are not supported' : '';
  };
  return names
    .filter((name) => isView.get(plainName(name)) !== false)
    .map((name) => ({ name, mistake: mistakeOf(plainName(name)) }));
}

/** A table that does not exist may be in the log, or be created later. Throws as `report`. */
export async function checkNames(
  choice: TableChoice,
  stream: {
    readonly missing: MissingChanges;
    readonly primary: NodePorts | null;
    readonly clock: Clock;
  },
): Promise<void> {
  const { missing, primary, clock } = stream;
  if (choice.names.length === 0) return;
  const absent = primary === null ? null : await askPrimary(choice, primary, clock);
  if (absent?.length === 0) return;
  const all = (absent?.map(({ name }) => name) ?? choice.names).join(', ');
  const list = all.length > listedCharactersMax ? `${cutText(all, listedCharactersMax)}…` : all;
  const mistakes = new Set(absent?.flatMap(({ mistake }) => mistake || []));
  const problem = [`there is no table or schema ${list} at present`, ...mistakes].join('. ');
  if (absent === null) {
    const reason = 'because that needs the primary and the account administrator';
    missing.warn(`the spelling of ${list} was not checked, ${reason}`);
  } else if (mistakes.size === 0) missing.warn(problem);
  else {
    const advice = 'Name a table that exists, or its schema';
    missing.report({ code: 'CHANGES_BAD_REQUEST', problem, advice });
  }
}

/** Null if no node gives the answer in time. */
async function askPrimary(
  choice: TableChoice,
  primary: NodePorts,
  clock: Clock,
): Promise<readonly MissingName[] | null> {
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
