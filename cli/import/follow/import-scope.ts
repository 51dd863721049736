import { storedName } from '../../../mysql-bridge/formats/sql/table-names.ts';
import type { ImportFinding } from '../core/findings.ts';
import { isExcluded } from '../core/planner.ts';
import { objectLabel } from '../core/statement-target.ts';

/** What is imported at one position of the binlog. Pure. */
export class ImportScope {
  readonly #only: readonly string[];
  readonly #schemas: ReadonlySet<string>;
  readonly #missing: ReadonlySet<string>;
  /** Returns a name in the case in which the source stores it. */
  readonly stored: (name: string) => string;

  constructor(options: {
    /** The schemas that the user has named; empty for all. */
    readonly only: readonly string[];
    readonly schemas: readonly string[];
    readonly missing: readonly ImportFinding[];
    readonly hasLowerCaseNames: boolean;
  }) {
    this.stored = (name) => storedName(name, options.hasLowerCaseNames);
    this.#only = options.only.map(this.stored);
    this.#schemas = new Set(options.schemas.map(this.stored));
    this.#missing = new Set(options.missing.map(({ what }) => this.stored(what)));
  }

  /** Whether the import includes such a schema if the source has it. */
  wantsSchema(schema: string): boolean {
    return !isExcluded(this.stored(schema), this.#only);
  }

  /** Only these schemas are written to. The cluster may have others of its own. */
  hasSchema(schema: string): boolean {
    return this.#schemas.has(this.stored(schema));
  }

  has(kind: string, schema: string, name: string): boolean {
    return (
      this.hasSchema(schema) && !this.#missing.has(this.stored(objectLabel(kind, schema, name)))
    );
  }
}
