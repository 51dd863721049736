import { latin1 } from '../../base/bytes.ts';
import type { ObjectFacts } from '../../mysql-bridge/formats/schema/catalog.ts';
import { collectedText } from '../../mysql-bridge/formats/schema/read-statement.ts';
import { labelOf, removalText } from '../../mysql-bridge/formats/schema/refused-form.ts';
import { groupedNumbersText } from '../../mysql-bridge/formats/sql/grouped-numbers.ts';
import { SchemaReview } from '../../mysql-bridge/server/schema/schema-review.ts';
import { DefinitionCollector } from '../../proxy/core/guard/definition-collector.ts';
import type { ClusterSession } from './cluster-session.ts';
import type { FindingList } from './core/findings.ts';
import type { ImportStep } from './core/planner.ts';

/**
 * Finds the definitions that the cluster would refuse because of earlier ones. The server cannot
 * say that before the import has created those.
 */
export class DefinitionCheck {
  readonly #session: ClusterSession;
  readonly #findings: FindingList;
  #review: SchemaReview | null = null;

  /** The session must not have the settings of the input. */
  constructor(session: ClusterSession, findings: FindingList) {
    this.#session = session;
    this.#findings = findings;
  }

  /** Returns false if the step is refused. */
  async take({ dialect, schema, sql }: ImportStep): Promise<boolean> {
    const bytes = typeof sql === 'string' ? latin1(sql) : sql;
    for (const statement of DefinitionCollector.of(bytes, dialect)) {
      this.#review ??= await SchemaReview.open((query) => this.#session.run(query));
      const text = collectedText(statement, dialect.encoding);
      const form = await this.#review.take({ text, schema });
      const grouped = this.#review.latest.find(numbersGroups);
      if (form !== null) this.#findings.refuse(labelOf(form.object), removalText(form));
      if (grouped !== undefined) this.#findings.refuse(labelOf(grouped), groupedNumbersText);
      if (form !== null || grouped !== undefined) return false;
    }
    return true;
  }
}

/** phpMyAdmin adds the keys and AUTO_INCREMENT in statements of their own, after the rows. */
function numbersGroups(facts: ObjectFacts): boolean {
  if (facts.kind !== 'table') return false;
  const counter = facts.columns.find(({ isAutoIncrement }) => isAutoIncrement)?.name ?? '';
  const positions = facts.indexes.map(({ columns }) => columns.indexOf(counter));
  return !positions.includes(0) && positions.some((position) => position > 0);
}
