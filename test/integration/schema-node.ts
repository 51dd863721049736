import { awaitWriters } from '../../mysql-bridge/consistency/compare/await-writers.ts';
import {
  type CompareAnswers,
  type ComparedNode,
  type CompareName,
  type CompareRequest,
  compareMethod,
  compareRevision,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import type { CompareSession } from '../../mysql-bridge/consistency/compare/compare-session.ts';
import { InstantClock } from '../mysql-bridge/consistency/compare/fake-nodes.ts';
import { digestsOf } from '../support/definition-digests.ts';

/**
 * A node whose data is the table `t` in the schema of its name, so that one real server can stand
 * for a cluster. It has no log, and its definitions always count as equal. `n1` is the primary.
 */
export class SchemaNode implements ComparedNode {
  readonly id: string;
  readonly session: CompareSession;
  readonly repairRequests: string[] = [];
  beforeView: (() => Promise<void>) | null = null;

  constructor(id: string, session: CompareSession) {
    this.id = id;
    this.session = session;
  }

  async ask<Name extends CompareName>(
    name: Name,
    details: CompareRequest<Name>['with'],
  ): Promise<CompareAnswers[Name]> {
    const request = { name, session: '', with: details } as CompareRequest;
    return (await this.#answer(request)) as CompareAnswers[Name];
  }

  async #answer({ name, with: asked }: CompareRequest): Promise<CompareAnswers[CompareName]> {
    const { id: schema, session } = this;
    switch (name) {
      case 'begin': {
        const role = schema === 'n1' ? 'primary' : 'replica';
        return { role, method: compareMethod, revision: compareRevision };
      }
      case 'lead':
      case 'join':
        await this.beforeView?.();
        await session.openView();
        return { gtids: '', index: 1 };
      case 'objects':
        return { objects: [{ kind: 'table', schema: 'shop', name: 't', ...digestsOf('same') }] };
      case 'changed':
        return { objects: [] };
      case 'nextKey':
        return await session.nextKey({ ...asked.table, schema }, asked.after, asked.rows);
      case 'hash':
        return await session.hash({ ...asked.table, schema }, asked.range, asked.isLatest);
      case 'indexes':
        return { reads: await session.indexReads({ ...asked, table: { ...asked.table, schema } }) };
      case 'awaitWriters':
        await session.current((ask) =>
          awaitWriters(ask, { schema, name: 't' }, new InstantClock()),
        );
        return {};
      case 'differs':
      case 'rebuild':
        this.repairRequests.push(name);
        return {};
      default:
        return {};
    }
  }
}
