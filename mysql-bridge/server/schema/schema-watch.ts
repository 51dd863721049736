import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { CheckReporting } from '../../../base/failing-checks.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import type { DefinitionQuestion } from '../../formats/protocol/definition-question.ts';
import { labelOf, type RefusedForm, removalText } from '../../formats/schema/refused-form.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { CatalogQuery } from './catalog-queries.ts';
import { formsIn, searchForms } from './form-search.ts';
import { isWrite, reviewCommand } from './review-command.ts';

const timeoutMs = scaledDeadline(20_000);
/** A search goes on for this long in each period of its task, and for at least one step. */
const searchMsMax = 50;
/** The status names the forms of so many objects at a time. */
const objectsMax = 20;
/** A statement is applied a moment before it is visible, so no verdict is kept for long. */
const verdictMs = 1000;

export interface SchemaWatchOptions extends CheckReporting {
  /** Opens a connection to the node's own server. */
  readonly connect: () => SqlConnection;
  readonly isPrimary: () => boolean;
  /** Changes when the server has applied a statement. */
  readonly appliedStatement: () => number;
  readonly clock: Clock;
}

/** Reviews definitions for the proxy, and on the primary finds the refused forms that exist. */
export class SchemaWatch {
  readonly #options: SchemaWatchOptions;
  readonly #forReviews: SqlConnection;
  readonly #forSearches: SqlConnection;
  readonly #task: ScheduledTask;
  /** By the label of their object. */
  #found = new Map<string, readonly RefusedForm[]>();
  #hasMore = false;
  #search: AsyncGenerator<readonly RefusedForm[]> | null = null;
  /** The values of `appliedStatement` when the latest search and the latest recheck began. */
  #searchedAt: number | null = null;
  #recheckedAt: number | null = null;
  /** The verdicts on writes, which applications repeat all the time. */
  #verdicts = { statement: 0, untilMs: 0, known: new Map<string, Promise<string | null>>() };

  constructor(options: SchemaWatchOptions) {
    this.#options = options;
    this.#forReviews = options.connect();
    this.#forSearches = options.connect();
    this.#task = schedule(options, 'refusedForms', {
      run: () => this.#poll(),
      isUrgent: () => options.isPrimary() && (this.#search !== null || this.#isSearchDue),
      onFailure: () => this.#forgetSearch(),
    });
  }

  /** One sentence for each form. Only the primary has any, so that each appears once. */
  get problems(): readonly string[] {
    if (!this.#options.isPrimary()) return [];
    const forms = [...this.#found.values()].flat();
    return [
      ...forms.map((form) => `${labelOf(form.object)}: ${removalText(form)}`),
      ...(this.#hasMore
        ? ['more objects have this problem, and are named when these are corrected']
        : []),
    ];
  }

  review(question: DefinitionQuestion): Promise<string | null> {
    const ask = (): Promise<string | null> => reviewCommand(question, queryOn(this.#forReviews));
    const { characterSet, schema, statements } = question;
    if (!statements.every(isWrite)) {
      this.#verdicts.known.clear();
      return ask();
    }
    const [statement, nowMs] = [
      this.#options.appliedStatement(),
      this.#options.clock.monotonicMs(),
    ];
    if (statement !== this.#verdicts.statement || nowMs > this.#verdicts.untilMs)
      this.#verdicts = { statement, untilMs: nowMs + verdictMs, known: new Map() };
    const key = JSON.stringify([characterSet, schema, statements]);
    return this.#verdicts.known.getOrInsertComputed(key, ask);
  }

  close(): void {
    void this.#task.stop();
    this.#forReviews.close();
    this.#forSearches.close();
  }

  get #isSearchDue(): boolean {
    return this.#searchedAt !== this.#options.appliedStatement();
  }

  async #poll(): Promise<void> {
    const { appliedStatement, clock, isPrimary } = this.#options;
    if (!isPrimary()) {
      this.#forgetSearch();
      return;
    }
    const query = queryOn(this.#forSearches);
    const statement = appliedStatement();
    if (statement !== this.#recheckedAt) await this.#recheck(query);
    this.#recheckedAt = statement;
    if (this.#search === null && this.#isSearchDue) {
      this.#search = searchForms(query);
      this.#searchedAt = statement;
    }
    const endMs = clock.monotonicMs() + searchMsMax;
    while (this.#search !== null && clock.monotonicMs() < endMs) {
      const { done, value } = await this.#search.next();
      if (done) this.#search = null;
      else this.#add(value);
    }
  }

  /** A form leaves the status at once, however long a search takes. */
  async #recheck(query: CatalogQuery): Promise<void> {
    const objects = [...this.#found.values()].flatMap(([first]) => first?.object ?? []);
    this.#found = Map.groupBy(await formsIn(objects, query), ({ object }) => labelOf(object));
    this.#hasMore &&= this.#found.size === objectsMax;
  }

  #add(forms: readonly RefusedForm[]): void {
    for (const [label, own] of Map.groupBy(forms, ({ object }) => labelOf(object))) {
      if (this.#found.has(label) || this.#found.size < objectsMax) this.#found.set(label, own);
      else this.#hasMore = true;
    }
  }

  #forgetSearch(): void {
    this.#search = null;
    this.#searchedAt = null;
  }
}

function queryOn(connection: SqlConnection): CatalogQuery {
  return (sql) => connection.query(sql, { timeoutMs });
}
