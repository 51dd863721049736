import { SystemClock } from '../../../../base/clock.ts';
import {
  type CompareAnswers,
  type ComparedNode,
  type CompareName,
  type CompareRequest,
  compareMethod,
  compareRevision,
  type ObjectDigest,
  type RowRepairStep,
} from '../../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { isWanted } from '../../../../mysql-bridge/consistency/compare/core/wanted-names.ts';
import {
  CompareError,
  type CompareFaultKind,
} from '../../../../mysql-bridge/consistency/repair/compare-error.ts';
import type { Key } from '../../../../mysql-bridge/formats/sql/table-sql.ts';
import { digestsOf } from '../../../support/definition-digests.ts';

/** A node whose tables in `shop` all have the same rows, with a number for their key. */
export class FakeNode implements ComparedNode {
  readonly id: string;
  role: 'primary' | 'replica' = 'replica';
  rows: Map<number, string> = new Map();
  /** When each table was last written. */
  tables: Map<string, number> = new Map([['orders', 0]]);
  /** The number of rows that the server estimates for each table. */
  estimate = 0;
  /** The size of those tables that have long rows. */
  bytes: Map<string, number> = new Map();
  definition = 'CREATE TABLE';
  /** Whether its log has statements that may have changed the object of this name. */
  isChanged: (name: string, after: number) => boolean = () => false;
  /** The digest of each account, by `user@host`. */
  readonly accounts: Map<string, string> = new Map();
  /** How many accounts each request for definitions has read. */
  readonly accountsRead: number[] = [];
  readonly asked: string[] = [];
  readonly rebuiltFor: string[] = [];
  /** Called for each request. It may return a fault, which replaces the response. */
  fault: (name: CompareName) => readonly [CompareFaultKind, string] | null = () => null;
  /** Called when a view is opened. */
  onView: () => void = () => undefined;
  /** The answer waits for what this returns. */
  onAsk: (request: CompareRequest) => Promise<unknown> | undefined = () => undefined;
  /** The answer to `progress`. */
  work = 0;
  index = 7;
  method: number = compareMethod;
  revision: number = compareRevision;
  /** The rows as an open repair has changed them. */
  #repairing: Map<number, string> | null = null;

  constructor(id: string, rowCount: number) {
    this.id = id;
    for (let key = 1; key <= rowCount; key += 1) this.rows.set(key, `row ${key}`);
  }

  async ask<Name extends CompareName>(
    name: Name,
    details: CompareRequest<Name>['with'],
  ): Promise<CompareAnswers[Name]> {
    this.asked.push(name);
    const fault = this.fault(name);
    if (fault !== null) throw new CompareError(fault[0], fault[1]);
    const request = { name, session: '', with: details } as CompareRequest;
    await this.onAsk(request);
    return this.#answer(request) as CompareAnswers[Name];
  }

  #answer(request: CompareRequest): CompareAnswers[CompareName] {
    switch (request.name) {
      case 'begin':
        return { role: this.role, method: this.method, revision: this.revision };
      case 'hold':
        return { gtids: '' };
      case 'lead':
        this.index += 1;
        this.onView();
        return { gtids: '', index: this.index };
      case 'objects': {
        const alike = { kind: 'table', schema: 'shop', ...digestsOf(this.definition) } as const;
        const objects = [...this.tables]
          .map(([name, writtenMs]) => ({
            ...alike,
            name,
            writtenMs,
            rows: this.estimate,
            bytes: this.bytes.get(name) ?? 0,
          }))
          .filter((table) => isWanted(request.with.wanted, table));
        return { objects: [...objects, ...this.#accountsFor(request.with)] };
      }
      case 'changed': {
        const { after, objects } = request.with;
        return { objects: objects.filter(({ name }) => this.isChanged(name, after)) };
      }
      case 'indexes':
        return { reads: [] };
      case 'progress':
        return { work: this.work };
      case 'nextKey': {
        const row = this.#between(request.with.after, null)[request.with.rows - 1];
        const key = row === undefined ? null : [{ raw: String(row[0]), shown: String(row[0]) }];
        return { key, columns: ['id'], keyTypes: 'int' };
      }
      case 'hash': {
        const rows = this.#between(request.with.range.after, request.with.range.upTo);
        return { rows: rows.length, text: JSON.stringify(rows) };
      }
      case 'rows': {
        const { range, offset } = request.with;
        const rows = this.#between(range.after, range.upTo).slice(offset, offset + 300);
        return { columns: [], rows: rows.map((row) => JSON.stringify(row)) };
      }
      case 'repair':
        return this.#repair(request.with);
      case 'rebuild':
        this.rebuiltFor.push(...request.with.names);
        return {};
      default:
        return {};
    }
  }

  #accountsFor(request: CompareRequest<'objects'>['with']): readonly ObjectDigest[] {
    const { wanted, mentions, isListOnly } = request;
    if (wanted.length > 0 || mentions?.hasAccounts === false) return [];
    const users = mentions?.accounts?.users;
    const found = [...this.accounts].flatMap(([name, digest]) => {
      const [user = ''] = name.split('@');
      const account = { kind: 'account', schema: '', name, ...digestsOf(digest) } as const;
      if (users?.includes(user) === false) return [];
      return { ...account, user };
    });
    if (!isListOnly) this.accountsRead.push(found.length);
    return found;
  }

  #repair(step: RowRepairStep): CompareAnswers['repair'] {
    const rows = step.step === 'begin' ? new Map(this.rows) : (this.#repairing ?? new Map());
    this.#repairing = rows;
    if (step.step === 'delete')
      for (const [key] of this.#between(step.range.after, step.range.upTo)) rows.delete(key);
    if (step.step === 'insert')
      for (const [key, value] of step.page.rows.map((row) => JSON.parse(row))) rows.set(key, value);
    if (step.step === 'commit') this.rows = rows;
    return { rows: 1 };
  }

  #between(after: Key | null, upTo: Key | null): readonly (readonly [number, string])[] {
    const low = Number(after?.[0]?.raw ?? -Infinity);
    const high = Number(upTo?.[0]?.raw ?? Infinity);
    return [...this.rows]
      .filter(([key]) => key > low && key <= high)
      .sort(([left], [right]) => left - right);
  }
}

/**
 * A clock that skips delays. Responses take no time on it, because their duration decides the size
 * of ranges.
 */
export class InstantClock extends SystemClock {
  override monotonicMs(): number {
    return 0;
  }

  override async delay(
    _ms: number,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    await super.delay(0, options);
  }
}

type Three = readonly [FakeNode, FakeNode, FakeNode];

export function threeNodes(rowCount = 5000): Three {
  const nodes: Three = [
    new FakeNode('n1', rowCount),
    new FakeNode('n2', rowCount),
    new FakeNode('n3', rowCount),
  ];
  nodes[0].role = 'primary';
  return nodes;
}
