import { adaptDefinition } from './adapt-definition.ts';
import type { InputStatement } from './dump-reader.ts';
import { FindingList, type ImportFinding } from './findings.ts';
import type { InputTable } from './input-survey.ts';
import { type ImportStep, isExcluded, type PlannerOptions } from './planner.ts';
import { objectLabel, type StatementTarget, targetOf } from './statement-target.ts';

/** Decides which of the changes in the source's binlog are applied to the cluster, and how. */
export class ChangePlanner {
  readonly findings = new FindingList();
  readonly #options: PlannerOptions;
  /** The objects that are not in the cluster. */
  readonly #missing = new Set<string>();
  #schema = '';

  /** `missing` is what the copy could not import. */
  constructor(options: PlannerOptions, missing: readonly ImportFinding[]) {
    this.#options = options;
    for (const { what, why } of missing) this.#refuse(what, why);
  }

  /** True if row changes of this table are applied. */
  hasTable({ schema, name }: InputTable): boolean {
    const isMissing = this.#missing.has(objectLabel('table', schema, name));
    return !isMissing && !isExcluded(schema, this.#options.only);
  }

  /** Takes a statement that the binlog has as text. Null: it is not applied. */
  plan(statement: InputStatement): ImportStep | null {
    const { sql } = statement;
    const verb = sql.word(0);
    if (verb === 'use') this.#schema = sql.name(1);
    const target = targetOf(sql);
    if (target?.kind === 'user' || verb === 'grant' || verb === 'revoke') {
      const why = 'changes of accounts after the copy are not followed; repeat them in the cluster';
      this.findings.note(sql.text({ from: 0, to: 3 }), why);
      return null;
    }
    const isDefinition = /^(?:create|alter|drop|rename|truncate)$/.test(verb);
    return target !== null && isDefinition ? this.#definition(statement, target) : null;
  }

  #definition(statement: InputStatement, target: StatementTarget): ImportStep | null {
    const { sql, settings, location } = statement;
    const verb = sql.word(0);
    const schema = target.kind === 'schema' ? target.name : (target.schema ?? this.#schema);
    const { only, definers } = this.#options;
    if (isExcluded(schema, only)) return null;
    const what = objectLabel(target.kind, schema, target.name);
    // The binlog ends the definition of a CREATE TABLE … SELECT with START TRANSACTION.
    const ending = sql.rest(sql.length - 2);
    if (target.kind === 'table' && sql.text(ending) === 'START TRANSACTION') sql.remove(ending);
    if (verb === 'create' || verb === 'alter') {
      const context = { definers, functions: new Set<string>(), isCopy: true };
      const { refusal, notes } = adaptDefinition(sql, target, context);
      if (refusal !== null) return this.#refuse(what, refusal);
      for (const why of notes) this.findings.note(what, why);
    }
    // The current schema of the source's session may not exist in the cluster.
    const current = target.kind === 'schema' || isExcluded(this.#schema, only) ? '' : this.#schema;
    return { kind: 'definition', sql: sql.edited, what, location, schema: current, settings };
  }

  #refuse(what: string, why: string): null {
    this.#missing.add(what);
    this.findings.refuse(what, why);
    return null;
  }
}
