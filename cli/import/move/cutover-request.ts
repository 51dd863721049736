import { randomUUID } from 'node:crypto';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { readAllowedSenders } from '../../../mysql-bridge/server-state/settings/request-senders.ts';
import type { Terminal } from '../../text/terminal.ts';
import { ImportError, type ImportErrorCode } from '../errors.ts';
import { listSessions } from '../process-list.ts';
import { requestTable } from './move-record.ts';
import { literal, type RunSql, readValue } from './sql.ts';
import type { WayBackSsl } from './way-back-channel.ts';

// `binraft cutover` leaves a request in a table. The running import, which has the source's
// password and position, carries it out and writes its output into the same row.

export interface CutoverChoices {
  readonly isDryRun: boolean;
  readonly timeoutSeconds: number;
  readonly isSourceStopped: boolean;
  readonly wantsWayBack: boolean;
  /** Absent if the command line does not say; the mode is then `REQUIRED`. */
  readonly wayBackSsl?: WayBackSsl | undefined;
  readonly reusesComparison: boolean;
  /** Cut over although clients of the source could not log in. */
  readonly ignoresAccounts: boolean;
  /** The same for these users or accounts only. */
  readonly excusedAccounts: readonly string[];
  /** These settings may differ, although they change results. */
  readonly ignoredSettings: readonly string[];
}

interface Answer {
  readonly lines: string[];
  /** The share of the comparison that is done, while it runs. */
  compared: number | null;
  end: 'done' | { readonly code: ImportErrorCode; readonly message: string } | null;
}

const commandLock = "'binraft cutover'";
const pollMs = 100;
/** After a failover, each command needs a moment to take its lock again. */
const absentMsMax = scaledDeadline(5000);

/** Keeps other cutover commands out, and shows the import that this one is still waiting. */
export async function holdCommandLock(run: RunSql): Promise<void> {
  const sql = `SELECT IF(IS_USED_LOCK(${commandLock}) = CONNECTION_ID(), 1, GET_LOCK(${commandLock}, 5))`;
  if ((await readValue(run, sql)) !== '1')
    throw new ImportError(
      'CUTOVER_REFUSED',
      'another binraft cutover is running; wait until it has ended',
    );
}

/**
 * An application's account can write the request, and any account can take the lock. Null while
 * nobody holds it, as after a failover.
 */
async function isAskedByAdministrator(run: RunSql): Promise<boolean | null> {
  const [ids] = await run(`SELECT IS_USED_LOCK(${commandLock}) AS holder, CONNECTION_ID() AS own`);
  const users = new Map((await listSessions(run)).map(({ id, user }) => [id, user]));
  const ownUser = users.get(Number(ids?.['own']));
  if (ownUser !== undefined && users.get(Number(ids?.['holder'])) === ownUser) return true;
  const [holder] = await run(
    `SELECT processlist_user AS user, processlist_host AS host FROM performance_schema.threads
     WHERE processlist_id = IS_USED_LOCK(${commandLock})`,
  );
  if (holder === undefined) return null;
  const sender = { user: String(holder['user']), address: String(holder['host']) };
  const isAllowed = await readAllowedSenders(run, [sender.user]);
  return isAllowed(sender);
}

export async function isImportRunning(run: RunSql): Promise<boolean> {
  return (await readValue(run, "SELECT IS_USED_LOCK('binraft import')")) !== null;
}

/** Prints the import's answer as it grows, and rejects with its error. */
export async function requestCutover(
  run: RunSql,
  choices: CutoverChoices,
  { terminal, clock }: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<void> {
  const token = randomUUID();
  await run(
    `REPLACE INTO ${requestTable} VALUES (1, '${token}', ${literal(JSON.stringify(choices))}, NULL)`,
  );
  let printed = 0;
  for (let polls = 0; polls * pollMs < absentMsMax; polls += 1) {
    await clock.delay(pollMs);
    await holdCommandLock(run);
    if (await isImportRunning(run)) polls = 0;
    const [row] = await run(`SELECT answer FROM ${requestTable} WHERE token = '${token}'`);
    if (row === undefined) break;
    const {
      lines = [],
      compared = null,
      end = null,
    }: Partial<Answer> = JSON.parse(String(row['answer'] ?? '{}'));
    for (const line of lines.slice(printed)) terminal.line(line);
    printed = lines.length;
    if (compared !== null) terminal.progress('comparing', compared);
    if (end === 'done') return;
    if (end !== null) throw new ImportError(end.code, end.message);
  }
  const message =
    'the import has stopped, and possibly neither side takes writes. Run binraft cutover or the import again: either completes or undoes this cutover';
  throw new ImportError('CUTOVER_INTERRUPTED', message);
}

/** The import's end of a request. */
export class CutoverRequest {
  readonly choices: CutoverChoices;
  readonly #run: RunSql;
  readonly #token: string;
  readonly #answer: Answer = { lines: [], compared: null, end: null };
  #sent = '';

  private constructor(run: RunSql, token: string, choices: CutoverChoices) {
    this.#run = run;
    this.#token = token;
    this.choices = choices;
  }

  /** Null unless an administrator's command waits for its first answer. Others are refused. */
  static async find(run: RunSql): Promise<CutoverRequest | null> {
    const [row] = await run(
      `SELECT * FROM ${requestTable} WHERE answer IS NULL AND IS_USED_LOCK(${commandLock})`,
    );
    const isAllowed = row === undefined ? null : await isAskedByAdministrator(run);
    if (row === undefined || isAllowed === null) return null;
    if (isAllowed)
      return new CutoverRequest(run, String(row['token']), JSON.parse(String(row['choices'])));
    const message =
      'this account may not start a cutover; use the account of the import, or one with CREATE USER';
    const answer: Partial<Answer> = { end: { code: 'CUTOVER_REFUSED', message } };
    await run(
      `UPDATE ${requestTable} SET answer = ${literal(JSON.stringify(answer))} WHERE id = 1 AND token = ${literal(String(row['token']))}`,
    );
    return null;
  }

  /** Tells a command that still waits for an earlier import that no answer will come. */
  static async dropAnswered(run: RunSql): Promise<void> {
    await run(`DELETE FROM ${requestTable} WHERE id = 1 AND answer IS NOT NULL`);
  }

  /** False if the command was interrupted. Then nobody expects writes to stop. */
  async isAwaited(): Promise<boolean> {
    const sql = `SELECT IS_USED_LOCK(${commandLock}) FROM ${requestTable} WHERE token = ${literal(this.#token)}`;
    return (await readValue(this.#run, sql)) !== null;
  }

  line(text: string): void {
    this.#answer.lines.push(text);
    this.#answer.compared = null;
  }

  showCompared(share: number): void {
    this.#answer.compared = Math.floor(100 * share) / 100;
  }

  async end(end: NonNullable<Answer['end']>): Promise<void> {
    this.#answer.end = end;
    await this.flush();
  }

  async flush(): Promise<void> {
    const answer = JSON.stringify(this.#answer);
    if (answer === this.#sent) return;
    this.#sent = answer;
    await this.#run(
      `UPDATE ${requestTable} SET answer = ${literal(answer)} WHERE id = 1 AND token = ${literal(this.#token)}`,
    );
  }
}
