import { setImmediate } from 'node:timers/promises';
import { readUtf8, textReaderOf } from '../../formats/charsets/character-sets.ts';
import { applyStatement } from '../../formats/schema/apply-statement.ts';
import {
  type CatalogObject,
  type ObjectFacts,
  objectKey,
  type SchemaCatalog,
} from '../../formats/schema/catalog.ts';
import { ChangedCatalog } from '../../formats/schema/changed-catalog.ts';
import { hidingWrite } from '../../formats/schema/program-forms.ts';
import { usesIn } from '../../formats/schema/read-program.ts';
import { readStatement, type StatementText } from '../../formats/schema/read-statement.ts';
import { labelOf, type RefusedForm } from '../../formats/schema/refused-form.ts';
import { affectedTables, affectsPrograms } from '../../formats/schema/refused-forms.ts';
import type { CommittedStatement } from '../../formats/sql/committed-statement.ts';
import { type CatalogQuery, readCatalogSettings } from './catalog-queries.ts';
import { suspectPrograms } from './form-search.ts';
import { paced } from './paced.ts';
import { batchesOf, ServerCatalog } from './server-catalog.ts';

/**
 * Says which statement of a series would complete a refused form. The server runs none of them, so
 * each is judged by its catalog together with the statements before it.
 */
export class SchemaReview {
  readonly #query: CatalogQuery;
  readonly #server: ServerCatalog;
  readonly #catalog: ChangedCatalog;
  #programs: readonly CatalogObject[] | null = null;
  #latest: readonly ObjectFacts[] = [];

  private constructor(query: CatalogQuery, server: ServerCatalog) {
    this.#query = query;
    this.#server = server;
    this.#catalog = new ChangedCatalog(server);
  }

  /** The account must see all definitions. This changes two variables of its session. */
  static async open(query: CatalogQuery): Promise<SchemaReview> {
    return new SchemaReview(query, new ServerCatalog(query, await readCatalogSettings(query)));
  }

  /** The objects that the latest statement would define or change. */
  get latest(): readonly ObjectFacts[] {
    return this.#latest;
  }

  /** Null if the statement may run. Only then does it count for the later ones. */
  async take(text: StatementText): Promise<RefusedForm | null> {
    const statement = await paced(readStatement(text));
    const after = await this.#server.evaluate(() => applyStatement(this.#catalog, statement));
    this.#latest = after.defined;
    const objects = await this.#affected(after);
    const forms = await this.#formsIn(objects, after);
    const former = forms.length === 0 ? [] : await this.#formsIn(objects, this.#catalog);
    const added = addedForm(forms, former);
    if (added === null) this.#catalog.absorb(after);
    return added;
  }

  /** Why this REPLACE or DELETE is refused; null if it may run. */
  async judgeWrite(text: StatementText): Promise<string | null> {
    const { tokens, schema } = await paced(readStatement(text));
    const uses = usesIn(tokens, schema);
    const found = await this.#server.evaluate(() => hidingWrite(uses, this.#catalog));
    return found && `this statement is refused: ${found.reason}; ${found.instead}`;
  }

  async #affected(after: ChangedCatalog): Promise<readonly CatalogObject[]> {
    const { changed, defined, settings } = after;
    const isSearched = await this.#server.evaluate(() =>
      defined.map((facts) => affectsPrograms(facts, after)).includes(true),
    );
    const programs = isSearched ? await this.#allPrograms() : [];
    const all = [...changed, ...defined.flatMap(affectedTables), ...programs];
    return [...new Map(all.map((one) => [objectKey(one.kind, one, settings), one])).values()];
  }

  async #allPrograms(): Promise<readonly CatalogObject[]> {
    this.#programs ??= await suspectPrograms(this.#query);
    return [...this.#programs, ...this.#catalog.changed.filter(({ kind }) => kind !== 'table')];
  }

  async #formsIn(
    objects: readonly CatalogObject[],
    catalog: SchemaCatalog,
  ): Promise<readonly RefusedForm[]> {
    const forms: RefusedForm[] = [];
    for (const batch of batchesOf(objects)) {
      forms.push(...(await this.#server.formsOf(batch, catalog)));
      // A long series needs few queries, and must not keep a node from its other work.
      await setImmediate();
    }
    return forms;
  }
}

/** Forms are counted, so that a table which has one can still be altered and renamed. */
function addedForm(
  forms: readonly RefusedForm[],
  former: readonly RefusedForm[],
): RefusedForm | null {
  const identityOf = ({ object, removal }: RefusedForm): string => `${labelOf(object)} ${removal}`;
  for (const [kind, own] of Map.groupBy(forms, (form) => form.kind)) {
    const before = former.filter((form) => form.kind === kind);
    const known = new Set(before.map(identityOf));
    if (own.length > before.length)
      return own.find((form) => !known.has(identityOf(form))) ?? own.at(-1) ?? null;
  }
  return null;
}

/**
 * The form that a logged statement completes; null if there is none. The primary must have
 * committed every statement before this one, and not this one.
 */
export async function completedForm(
  statement: Pick<CommittedStatement, 'collation' | 'dialect' | 'schema' | 'text'>,
  query: CatalogQuery,
): Promise<RefusedForm | null> {
  const { collation, dialect, schema, text } = statement;
  const read = textReaderOf(collation) ?? readUtf8;
  return await (await SchemaReview.open(query)).take({ text, schema, dialect, read });
}
