import { BytesError } from '../../../base/bytes.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { characterSetOf } from '../../formats/charsets/character-sets.ts';
import type { NumberingQuestion } from '../../formats/protocol/definition-question.ts';
import { namedObjects } from '../../formats/sql/ddl-objects.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';
import { objectionToDdl } from '../../formats/sql/unrepeatable-ddl.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { IntakeReview, ReviewVerdict } from '../intake/intake-review.ts';
import { withInvoker, withZone } from '../replay/built-events.ts';
import { withLoggedSql } from '../replay/statements/logged-sql.ts';
import { columnGrantInquiry, emptyPasswordInquiry, routineCreatorInquiry } from './accounts.ts';
import { addedRightsInquiry } from './added-rights.ts';
import { numberingInquiry } from './numbering.ts';
import { type Opening, readOpening, type StatementOpening } from './opening.ts';
import { OwnLimits, type RestoreLimits } from './own-limits.ts';
import { Primary } from './primary.ts';
import { printedTableInquiry } from './printed-definition.ts';
import { refusedSchemaInquiry } from './refused-schemas.ts';
import { type Inquiry, objection, optional, type ReviewFinding } from './reviewed-statement.ts';
import { RowOrders } from './row-orders.ts';
import { findRunningEvent } from './running-event.ts';
import { eventZoneInquiry, unloggedSettingInquiry } from './session-settings.ts';
import { WatchedConnection } from './watched-connection.ts';
import { createdZoneInquiry, WriterZoneMemory } from './writer-zones.ts';
import { WrittenTables } from './written-tables.ts';

export interface ReviewOptions {
  /** A new connection to the node's own server. */
  readonly connect: () => SqlConnection;
  /** The server has `lower_case_table_names`. */
  readonly ignoresCase: boolean;
  readonly restoreLimits: RestoreLimits;
  readonly clock: Clock;
}

/** A statement without an answer costs a failover. Rows have a good guess, and are frequent. */
const patienceMs = { statements: scaledDeadline(1000), rows: 10 } as const;
const pass: ReviewVerdict = { kind: 'pass' };

/** Reviews the transactions of one mysqld process while it is the primary. */
export class Review implements IntakeReview {
  readonly #options: ReviewOptions;
  readonly #connections: readonly SqlConnection[];
  readonly #forStatements: WatchedConnection;
  readonly #forRows: WatchedConnection;
  readonly #limits: OwnLimits;
  #orders: RowOrders;
  #zones: WriterZoneMemory;
  #written = new WrittenTables();

  constructor(options: ReviewOptions) {
    const { clock, connect, ignoresCase } = options;
    this.#options = options;
    this.#limits = new OwnLimits(options.restoreLimits);
    const [statements, rows, watcher] = [connect(), connect(), connect()];
    this.#connections = [statements, rows, watcher];
    const watched = (connection: SqlConnection, ms: number): WatchedConnection =>
      new WatchedConnection({ connection, watcher, patienceMs: ms, clock });
    this.#forStatements = watched(statements, patienceMs.statements);
    this.#forRows = watched(rows, patienceMs.rows);
    this.#orders = new RowOrders(ignoresCase);
    this.#zones = new WriterZoneMemory(ignoresCase);
    // Nobody can log in while an account statement waits for its acknowledgement.
    for (const connection of this.#connections)
      connection.open({ timeoutMs: scaledDeadline(10_000) }).catch(endOnAssertion);
  }

  isOrdered(question: NumberingQuestion): boolean {
    return this.#orders.answer(question);
  }

  begin(): void {
    this.#orders = new RowOrders(this.#options.ignoresCase);
    this.#zones = new WriterZoneMemory(this.#options.ignoresCase);
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  take(payload: EntryPayload): ReviewVerdict | Promise<ReviewVerdict> | null {
    if (payload.fragment === 0) this.#written = new WrittenTables();
    const written = this.#written;
    written.take(payload.events);
    const verdict = payload.fragment === 0 ? this.#takeFirst(payload) : null;
    if (payload.isFinal)
      for (const table of written.tables) this.#orders.takeRows(table, written.connectionId);
    return verdict;
  }

  /** An event of a later MySQL that cannot be read passes, and is verified like any statement. */
  #takeFirst({ events, isFinal }: EntryPayload): ReturnType<Review['take']> {
    try {
      const opening = readOpening(events);
      if (opening?.kind === 'statement') return this.#takeStatement(opening);
      return opening && this.#takeRows(opening, isFinal);
    } catch (thrown) {
      if (!(thrown instanceof BytesError)) throw thrown;
      this.begin();
      return null;
    }
  }

  #takeRows(begin: Opening, isWhole: boolean): ReturnType<Review['take']> {
    const { connectionId } = this.#written;
    const zones = this.#zones;
    const completed = (zone: string | null | undefined): ReviewVerdict =>
      zone ? { kind: 'complete', at: begin.at, event: withZone(begin.event, zone) } : pass;
    const known = isWhole ? zones.known(this.#written.tables, connectionId) : undefined;
    if (known !== undefined) return known === null ? null : completed(known);
    let tables: readonly TableName[] = [...this.#written.tables];
    return this.#forRows
      .inTurn(async (ask) => {
        const primary = new Primary(ask, connectionId);
        // The rest of a large transaction arrives only after its beginning has been proposed.
        if (!isWhole)
          tables = (await primary.usedTables()).filter(({ lock }) => /WRITE/.test(lock));
        await zones.ask(primary, tables, connectionId);
        return completed(zones.known(tables, connectionId));
      })
      .catch((thrown: unknown) => {
        endOnAssertion(thrown);
        return completed(zones.latest(tables));
      });
  }

  #takeStatement(opening: StatementOpening): Promise<ReviewVerdict> | null {
    const { statement } = opening;
    const evident = objectionToDdl(statement.list, characterSetOf(statement.sql.clientCollation));
    const columnGrants = columnGrantInquiry(statement);
    const inquiries = [
      evident && (() => Promise.resolve(objection(evident))),
      numberingInquiry(statement, this.#orders),
      optional(unloggedSettingInquiry(statement)),
      optional(refusedSchemaInquiry(statement, this.#options.clock)),
      createdZoneInquiry(statement),
      printedTableInquiry(statement, opening),
      eventZoneInquiry(statement),
      this.#limits.inquiry(statement, emptyPasswordInquiry(statement)),
      opening.isCut ? columnGrants : addedRightsInquiry(statement, columnGrants),
      optional(routineCreatorInquiry(statement)),
    ].filter((inquiry) => inquiry !== null);
    this.#orders.takeStatement(statement);
    this.#zones.takeStatement(statement);
    if (inquiries.length === 0) return null;
    return this.#forStatements.inTurn((ask) =>
      verdictOn(opening, inquiries, new Primary(ask, statement.connectionId)),
    );
  }
}

async function verdictOn(
  opening: StatementOpening,
  inquiries: readonly Inquiry[],
  primary: Primary,
): Promise<ReviewVerdict> {
  const { at, event, isCut, statement } = opening;
  const reject = async (reason: string, isCertain: boolean): Promise<ReviewVerdict> => {
    const { connectionId, list, sql, tokens } = statement;
    const object = namedObjects(tokens, sql.schema)[0]?.table ?? '';
    const running = findRunningEvent(primary, { connectionId, verb: list.word(0), object });
    const scheduled = await running.catch(() => null);
    return { kind: 'reject', connectionId, reason, isCertain, event: scheduled };
  };
  let completed = event;
  for (const inquiry of inquiries) {
    let finding: ReviewFinding;
    try {
      finding = await inquiry(primary);
    } catch (thrown) {
      endOnAssertion(thrown);
      const why = `MySQL logs this statement incompletely, and could not be asked for the rest (${messageOf(thrown)})`;
      return await reject(`${why}; send it again`, false);
    }
    if (finding === null) continue;
    if (finding.kind === 'objection')
      return await reject(
        `${finding.what} is refused: ${finding.reason}; ${finding.instead}`,
        true,
      );
    if (isCut) return await reject('MySQL logs this statement incompletely; shorten it', true);
    completed = Buffer.from(withFinding(completed, finding, event.length));
  }
  return completed === event ? pass : { kind: 'complete', at, event: completed };
}

/** A completed event must differ in its size from the one that MySQL has logged. */
function withFinding(
  event: Buffer,
  finding: Exclude<ReviewFinding, { kind: 'objection' } | null>,
  loggedBytes: number,
): Uint8Array {
  if (finding.kind === 'zone') return withZone(event, finding.zone);
  if (finding.kind === 'invoker') return withInvoker(event, finding.invoker);
  const { sql } = finding;
  const edited = withLoggedSql(event, sql);
  if (edited.length !== loggedBytes) return edited;
  return withLoggedSql(event, { ...sql, text: `${sql.text} ` });
}
