import { randomUUID } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { ProgressDeadline, whileProgressing } from '../../base/progress-deadline.ts';
import type {
  CompareAnswers,
  ComparedNode,
  CompareName,
  CompareReply,
  CompareRequest,
  LogPoint,
  ObjectDigest,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import {
  compareMethod,
  isComparable,
  objectKey,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { RangeSize } from '../../mysql-bridge/consistency/compare/core/range-size.ts';
import { CompareError } from '../../mysql-bridge/consistency/repair/compare-error.ts';
import { currentRowFormat as rowFormat } from '../../mysql-bridge/formats/sql/row-text.ts';
import {
  type Key,
  nameOf,
  type RowRange,
  type TableName,
} from '../../mysql-bridge/formats/sql/table-sql.ts';
import { answerOf as compareAnswerOf } from '../../node/admin/compare-peer.ts';
import { answerOf, askNode } from '../client/admin-client.ts';
import { stallMs, stallText } from '../restore/restore-progress.ts';
import type { LogNode } from './cluster-log.ts';

// Has a server compute the checksums of all its data, with the comparer of `binraft check`. No
// read view stays open for long, so the checksums of a large database belong to several log
// indexes.

export interface ChecksumShell {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Asked for each view, because the primary may change. */
  findNode(): Promise<LogNode | undefined>;
}

/** The checksums of one node's data at one log index. */
export interface ClusterChecksums {
  readonly node: string;
  readonly isOfReplica: boolean;
  readonly serverUuid?: string | undefined;
  readonly point: LogPoint;
  readonly definitions: ObjectDigest[];
  readonly ranges: { readonly table: TableName; readonly range: RowRange; readonly text: string }[];
}

type ServerIdentity = Pick<CompareAnswers['begin'], 'role' | 'serverUuid'>;

export interface ChecksumFindings {
  readonly views: readonly ClusterChecksums[];
  /** The tables that were dropped or got another key meanwhile, each with the reason. */
  readonly skipped: readonly string[];
}

/**
 * MySQL keeps old row versions while a view is open, and the node takes part in no other
 * comparison. A pause of the same length follows.
 */
const viewMsMax = 10_000;
/** The timeout for a request that a node answers without MySQL. */
const quickTimeoutMs = scaledDeadline(5000);
const pauseMs = 1000;

/** Rejects with CompareError if no node can be asked, or an object cannot be read. */
export async function clusterChecksums(shell: ChecksumShell): Promise<ChecksumFindings> {
  const reader = new ReadViews(shell);
  const skipped: string[] = [];
  try {
    const objects = await reader.persist(() => reader.definitions());
    const unread = objects.find(({ digest }) => digest === null);
    if (unread !== undefined) throw unreadable(unread, unread.reason ?? '');
    for (const { schema, name } of objects.filter(({ kind }) => kind === 'table')) {
      const reason = await hashTable(reader, { schema, name }, shell.clock);
      if (reason !== null) skipped.push(`${schema}.${name}: ${reason}`);
    }
  } finally {
    await reader.close();
  }
  const views = reader.views.filter(
    ({ definitions, ranges }) => definitions.length + ranges.length > 0,
  );
  return { views, skipped };
}

/** A node that is busy with another comparison is asked again. Rejects with CompareError. */
export async function identify(shell: ChecksumShell): Promise<ServerIdentity> {
  const reader = new ReadViews(shell);
  return await reader.persist(() => reader.identify()).finally(() => reader.close());
}

function unreadable(object: TableName, reason: string): CompareError {
  return new CompareError('never', `${nameOf(object)} cannot be compared: ${reason}`);
}

/** A page with a wrong checksum would crash the server. */
async function expectIntactPages(reader: ReadViews, table: TableName): Promise<void> {
  let answer: CompareAnswers['pages'] = { next: { file: 0, page: 0 } };
  while (answer.next !== undefined) {
    const request: CompareRequest<'pages'>['with'] = { table, from: answer.next };
    answer = await reader.persist(async () => {
      const { node } = await reader.current();
      return await node.ask('pages', request).catch((thrown: unknown) => {
        // The checksum of the rows meets the same trouble, and reports it.
        if (thrown instanceof CompareError && thrown.kind === 'never') return {};
        throw thrown;
      });
    });
  }
  if (answer.damage !== undefined) throw unreadable(table, answer.damage);
}

/** Null when all rows were hashed; otherwise why they were not. */
async function hashTable(
  reader: ReadViews,
  table: TableName,
  clock: Clock,
): Promise<string | null> {
  await expectIntactPages(reader, table);
  let after: Key | null = null;
  let firstKeyTypes: string | null = null;
  const size = new RangeSize();
  const hashNext = async (): Promise<string | null> => {
    const { node, view } = await reader.current();
    const begunMs = clock.monotonicMs();
    try {
      const { key, keyTypes } = await node.ask('nextKey', { table, after, rows: size.rows });
      firstKeyTypes ??= keyTypes;
      if (keyTypes !== firstKeyTypes) return 'its key was changed meanwhile';
      const range = { after, upTo: key };
      view.ranges.push({ table, range, text: (await node.ask('hash', { table, range })).text });
      after = key;
      size.took(clock.monotonicMs() - begunMs);
      return null;
    } catch (thrown) {
      if (thrown instanceof CompareError && thrown.kind === 'never')
        throw unreadable(table, thrown.message);
      size.failed();
      const { objects } = await node.ask('objects', { wanted: [table] });
      if (objects.some(({ kind }) => kind === 'table')) throw thrown;
      return 'it was dropped meanwhile';
    }
  };
  do {
    const reason = await reader.persist(hashNext);
    if (reason !== null) return reason;
  } while (after !== null);
  return null;
}

/** A sequence of read views, of which one is open at a time. Each may be on another node. */
class ReadViews {
  readonly views: ClusterChecksums[] = [];
  readonly #shell: ChecksumShell;
  #node: ComparedNode | null = null;
  #begun: ServerIdentity = { role: 'primary' };
  #openedMs = 0;

  constructor(shell: ChecksumShell) {
    this.#shell = shell;
  }

  /** Repeats `work` with a new view after a transient failure, such as a change of the primary. */
  async persist<Result>(work: () => Promise<Result>): Promise<Result> {
    const { clock, signal } = this.#shell;
    let failing: ProgressDeadline | undefined;
    for (;;) {
      try {
        return await work();
      } catch (thrown) {
        if (!(thrown instanceof CompareError)) throw thrown;
        failing ??= new ProgressDeadline(stallMs, clock);
        if (thrown.kind === 'never' || failing.hasPassed) throw thrown;
      }
      await this.close();
      await clock.delay(pauseMs, { signal });
    }
  }

  async identify(): Promise<ServerIdentity> {
    await this.#begin();
    return this.#begun;
  }

  /** Definitions are not part of a view, so one counts if it is the same before and after. */
  async definitions(): Promise<readonly ObjectDigest[]> {
    const node = await this.#begin();
    const everything = { wanted: [], hasLibraries: true };
    const before = await node.ask('objects', everything);
    const view = await this.#openView(node);
    const { objects } = await node.ask('objects', everything);
    const textOf = ({ digest, canonical }: ObjectDigest): string => `${digest} ${canonical?.exact}`;
    const digests = new Map(before.objects.map((one) => [objectKey(one), textOf(one)]));
    for (const one of objects)
      if (one.digest !== null && textOf(one) === digests.get(objectKey(one)))
        view.definitions.push(one);
    return objects;
  }

  async current(): Promise<{ readonly node: ComparedNode; readonly view: ClusterChecksums }> {
    const view = this.views.at(-1);
    const { clock, signal } = this.#shell;
    if (this.#node !== null && view !== undefined) {
      if (clock.monotonicMs() - this.#openedMs < viewMsMax) return { node: this.#node, view };
      await this.close();
      await clock.delay(viewMsMax, { signal });
    }
    const node = await this.#begin();
    return { node, view: await this.#openView(node) };
  }

  async close(): Promise<void> {
    const node = this.#node;
    this.#node = null;
    // A view that is not closed ends by itself a little later.
    await node?.ask('end', {}).catch(() => undefined);
  }

  async #begin(): Promise<ComparedNode> {
    await this.close();
    const found = await this.#shell.findNode().catch(() => undefined);
    if (found === undefined) throw new CompareError('moment', 'no node is the primary');
    this.#node = checksumNode(found, this.#shell);
    const request = { isBackground: true, isYielding: true, method: compareMethod };
    const begun = await this.#node.ask('begin', { ...request, isPolling: true });
    if (!isComparable(begun))
      throw new CompareError('never', `${found.id} runs another version of binraft`);
    this.#begun = begun;
    return this.#node;
  }

  async #openView(node: ComparedNode): Promise<ClusterChecksums> {
    const { role, serverUuid } = this.#begun;
    const isOfReplica = role === 'replica';
    const point = await (isOfReplica
      ? node.ask('view', { rowFormat })
      : node.ask('lead', { behind: [], rowFormat }));
    const view = { node: node.id, isOfReplica, serverUuid, point, definitions: [], ranges: [] };
    this.views.push(view);
    this.#openedMs = this.#shell.clock.monotonicMs();
    return view;
  }
}

/** Waits for each answer as long as the node makes progress. */
function checksumNode(node: LogNode, { clock, signal }: ChecksumShell): ComparedNode {
  const session = randomUUID();
  const quickly = (name: 'end' | 'progress'): Promise<CompareAnswers[CompareName]> =>
    send(node, { name, session, with: {} }, AbortSignal.timeout(quickTimeoutMs));
  const progress = async (): Promise<string> => JSON.stringify(await quickly('progress'));
  return {
    id: node.id,
    async ask<Name extends CompareName>(
      name: Name,
      details: CompareRequest<Name>['with'],
    ): Promise<CompareAnswers[Name]> {
      if (name === 'end') return (await quickly('end')) as CompareAnswers[Name];
      const stalled = new AbortController();
      const stop = AbortSignal.any([signal, stalled.signal]);
      const answer = send(node, { name, session, with: details } as CompareRequest, stop);
      try {
        if (await whileProgressing(answer, { stallMs, progress, clock }))
          return (await answer) as CompareAnswers[Name];
      } finally {
        signal.throwIfAborted();
      }
      stalled.abort();
      throw new CompareError('unreachable', `${node.id} has made ${stallText}`);
    },
  };
}

async function send(
  { id, address }: LogNode,
  body: CompareRequest,
  signal: AbortSignal,
): Promise<CompareAnswers[CompareName]> {
  const unreachable = (cause: unknown): never => {
    throw new CompareError('unreachable', `${id}: ${messageOf(cause)}`, { cause });
  };
  const response = await askNode(address, '/backup/checksums', { body, signal }).catch(unreachable);
  return compareAnswerOf((await answerOf(response).catch(unreachable)) as CompareReply);
}
