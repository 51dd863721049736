import { assignmentsOf } from './assignments.ts';
import { type Refusal, refuse } from './refusal.ts';
import type { Statement } from './statement.ts';

const tablesMax = 1024;

const sharedNameRefusal = refuse('PROXY_STATEMENT_REFUSED', {
  what: 'a temporary table with the name of one that another pseudo_thread_id has created',
  reason: 'that variable is ignored, so both would use the same table',
  instead: 'load this binlog into a plain MySQL with binlog_format = ROW, and import from there',
});

/**
 * With `pseudo_thread_id`, mysqlbinlog keeps the temporary tables of the source's sessions apart.
 * The proxy ignores that variable, which changes a result only if two of them use the same name.
 */
export class ReplayedSessions {
  /** Null until the client has set the variable. */
  #current: string | null = null;
  readonly #owners = new Map<string, string>();

  clear(): void {
    this.#current = null;
    this.#owners.clear();
  }

  take(statement: Statement): Refusal | null {
    const verb = statement.word(0);
    if (verb === 'set') {
      const id = assignmentsOf(statement).findLast(({ name }) => name === 'pseudo_thread_id');
      if (id !== undefined) this.#current = id.value ?? '';
    }
    const current = this.#current;
    if (current === null || statement.word(1) !== 'temporary') return null;
    const from = statement.after(3, 'if', 'not', 'exists');
    const starts =
      verb === 'drop' ? statement.listed({ from, to: statement.tokens.length }) : [from];
    const names = starts.map((at) => JSON.stringify(statement.table(at)));
    if (names.some((name) => (this.#owners.get(name) ?? current) !== current))
      return sharedNameRefusal;
    for (const name of names) this.#owners.delete(name);
    if (verb === 'create') this.#remember(names[0] ?? '', current);
    return null;
  }

  #remember(name: string, owner: string): void {
    const [oldest = ''] = this.#owners.set(name, owner).keys();
    if (this.#owners.size > tablesMax) this.#owners.delete(oldest);
  }
}
