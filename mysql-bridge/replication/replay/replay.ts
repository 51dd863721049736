import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Logger } from '../../../base/logger.ts';
import { formatGtid, type Gtid } from '../../formats/binlog/gtid.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { versionNumber } from '../../server/mysql-version.ts';
import type { ApplierFailure } from '../role/core/applier-errors.ts';
import type { OpenFeed } from '../source/event-feed.ts';
import { ApplierCatalog } from './applier-catalog.ts';
import { ApplierFeed } from './applier-feed.ts';
import type { ApplierSql } from './applier-sql.ts';
import { carefulFormText, firstCarefulForm, nextCarefulForm } from './careful-form.ts';
import type { ReplayDecision, ReplayDecisions } from './decisions/decision.ts';
import { noRowDeleted } from './delete-by-sql.ts';
import type { RowGuess } from './row-guess.ts';
import type { CarefulTry } from './row-rewriter.ts';
import { type AskPrimary, IndexZones } from './settings/index-zones.ts';
import { SettingsFinder } from './settings/settings-finder.ts';
import { ZoneHints } from './settings/zone-hints.ts';

export interface ReplayOptions {
  /** A new connection to the server that is fed. */
  readonly connect: () => SqlConnection;
  /** That server's version, such as `9.7.4`. */
  readonly version: string;
  readonly decisions: ReplayDecisions;
  /** The transaction at `index` may leave these rows different from the source's. */
  readonly compare: (index: number, guess: RowGuess) => Promise<void>;
  readonly askPrimary?: AskPrimary;
  /** Is awaited before the replacement of the transaction at `index` is sent. */
  readonly onReplaced: (index: number, decision: ReplayDecision) => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

const statementTimeoutMs = scaledDeadline(30_000);
/** Parallel appliers may refuse several transactions at once. */
const carefulMax = 64;
/** A transaction that keeps ending the feed must not stop the node: its rows then pass unread. */
const faultsMax = 3;

/** Feeds one server from the log, and finds another form for a transaction that it refuses. */
export class Replay {
  readonly #options: ReplayOptions;
  /** The key is a GTID. After a restart, the applier's refusals lead to the same forms again. */
  readonly #careful = new Map<string, CarefulTry>();
  readonly #spatialNames = new Set<string>();
  readonly #hints = new ZoneHints();
  readonly #followed = new WeakSet<ReplayDecision>();
  #faults = { gtid: '', count: 0 };

  constructor(options: ReplayOptions) {
    this.#options = options;
  }

  readonly openFeed: OpenFeed = (output, received, signal) => {
    const { connect, version, compare, askPrimary, clock } = this.#options;
    const connection = connect();
    const close = (): void => connection.close();
    signal.addEventListener('abort', close, { once: true });
    const ask: ApplierSql = async (sql, values = []) => {
      signal.throwIfAborted();
      await output.keepAlive();
      return await connection.query(sql, { values, timeoutMs: statementTimeoutMs });
    };
    const catalog = new ApplierCatalog(ask, this.#spatialNames);
    catalog.expect(received);
    const hints = this.#hints;
    const catchUp = (): Promise<void> => feed.catchUp();
    const feed = new ApplierFeed({
      output,
      catalog,
      clock,
      compare,
      close,
      hints,
      indexZones: new IndexZones({ ask, askPrimary, catchUp, hints, clock }),
      finder: new SettingsFinder(ask, hints, clock),
      applierVersion: versionNumber(version),
      carefulTryOf: (gtid) =>
        this.#careful.size === 0 ? null : (this.#careful.get(formatGtid(gtid)) ?? null),
      onFault: (gtid) => {
        if (!signal.aborted) this.#recordFault(formatGtid(gtid));
      },
      isUnread: (gtid) => this.#faults.count >= faultsMax && this.#faults.gtid === formatGtid(gtid),
      decisionOf: (gtid, index) => this.#decisionOf(gtid, index),
    });
    return feed;
  };

  /**
   * Whether the next feed sends this transaction in another form. The caller must then discard the
   * server's relay log.
   */
  retry({ gtid, number, error, statement, position }: ApplierFailure): boolean {
    const { decisions, logger } = this.#options;
    // A decision that has just arrived is seen by the next call.
    decisions.update().catch(endOnAssertion);
    const decision = decisions.known.get(gtid);
    if (decision !== undefined) return !this.#followed.has(decision);
    const isOfStatement = position === undefined && statement !== '' && number !== noRowDeleted;
    if (isOfStatement) return false;
    const tried = this.#careful.get(gtid);
    const form =
      tried === undefined
        ? firstCarefulForm
        : nextCarefulForm(tried.form, { number, position: position ?? 0 }, tried.choices);
    if (form === null) return false;
    if (tried === undefined && this.#careful.size >= carefulMax) this.#careful.clear();
    this.#careful.set(gtid, {
      form,
      choices: { hasKeylessRows: false, hasHiddenValues: false, mayHaveStaleRows: false },
    });
    logger.warn('applier-retries', { gtid, number, error, form: carefulFormText(form) });
    return true;
  }

  #recordFault(gtid: string): void {
    this.#faults = { gtid, count: gtid === this.#faults.gtid ? this.#faults.count + 1 : 1 };
  }

  async #decisionOf(gtid: Gtid, index: number): Promise<ReplayDecision | null> {
    const { decisions, logger } = this.#options;
    await decisions.update();
    const decision = decisions.known.size === 0 ? undefined : decisions.known.get(formatGtid(gtid));
    if (decision === undefined) return null;
    await this.#options.onReplaced(index, decision);
    this.#followed.add(decision);
    const statements = decision.statements.length;
    logger.warn('transaction-replaced', { gtid: decision.gtid, index, statements });
    return decision;
  }
}
