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
  objectKey,
  rowFormatOf,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { RangeSize } from '../../mysql-bridge/consistency/compare/core/range-size.ts';
import { CompareError } from '../../mysql-bridge/consistency/repair/compare-error.ts';
import type { RowFormat } from '../../mysql-bridge/formats/sql/row-text.ts';
import type { Key, RowRange, TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { answerOf as compareAnswerOf } from '../../node/admin/compare-peer.ts';
import { answerOf, askNode } from '../client/admin-client.ts';
import { stallMs, stallText } from '../restore/restore-progress.ts';
import { type ChecksumShell, ChecksumSource } from './checksum-source.ts';
import type { LogNode } from './cluster-log.ts';

// Has the cluster compute the checksums of all its data, with the comparer of `binraft check`. No
// read view stays open for long, so the checksums of a large database belong to several log
// indexes.

/** The checksums of one node's data at one log index. */
export interface ClusterChecksums {
  readonly node: string;
  readonly isOfReplica: boolean;
  readonly point: LogPoint;
  readonly rowFormat: RowFormat;
  readonly definitions: ObjectDigest[];
  readonly ranges: { readonly table: TableName; readonly range: RowRange; readonly text: string }[];
}

export interface ChecksumFindings {
  /** The views are in log order. */
  readonly views: readonly ClusterChecksums[];
  /** The objects for which no checksum could be computed, each with the reason. */
  readonly skipped: readonly string[];
}

/** MySQL keeps old row versions while a view is open. */
const viewMsMax = 60_000;
/** The timeout for a request that a node answers without MySQL. */
const quickTimeoutMs = scaledDeadline(5000);
const pauseMs = 1000;

/** Rejects with CompareError if no node can be asked. */
export async function clusterChecksums(shell: ChecksumShell): Promise<ChecksumFindings> {
  const reader = new ReadViews(shell);
  const skipped: string[] = [];
  try {
    const objects = await reader.persist(() => reader.definitions());
    for (const { schema, name, digest, reason } of objects)
      if (digest === null) skipped.push(`the definition of ${schema}.${name}: ${reason}`);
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
  // A replica may not know yet of a commit that the node before it had.
  views.sort((left, right) => left.point.index - right.point.index);
  return { views, skipped };
}

/** Null when all rows were hashed; otherwise why they were not. */
async function hashTable(
  reader: ReadViews,
  table: TableName,
  clock: Clock,
): Promise<string | null> {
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
      if (thrown instanceof CompareError && thrown.kind === 'never') return thrown.message;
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
  readonly #source: ChecksumSource;
  #node: ComparedNode | null = null;
  #rowFormat = rowFormatOf();
  #openedMs = 0;

  constructor(shell: ChecksumShell) {
    this.#shell = shell;
    this.#source = new ChecksumSource(shell);
  }

  /** Repeats `work` with a new view after a transient failure, such as a change of the primary. */
  async persist<Result>(work: () => Promise<Result>): Promise<Result> {
    const { clock, signal } = this.#shell;
    let failing: ProgressDeadline | undefined;
    for (;;) {
      try {
        const result = await work();
        this.#source.succeeded();
        return result;
      } catch (thrown) {
        if (!(thrown instanceof CompareError)) throw thrown;
        const isFinal = thrown.kind === 'never' && !this.#source.isReplica;
        failing ??= new ProgressDeadline(stallMs, clock);
        if (isFinal || failing.hasPassed) throw thrown;
        this.#source.failed(thrown);
      }
      await this.close();
      await clock.delay(pauseMs, { signal });
    }
  }

  /** Definitions are not part of a view, so one counts if it is the same before and after. */
  async definitions(): Promise<readonly ObjectDigest[]> {
    const node = await this.#begin();
    const before = await node.ask('objects', { wanted: [] });
    const view = await this.#openView(node);
    const { objects } = await node.ask('objects', { wanted: [] });
    const digests = new Map(before.objects.map((one) => [objectKey(one), one.digest]));
    for (const one of objects)
      if (one.digest !== null && one.digest === digests.get(objectKey(one)))
        view.definitions.push(one);
    return objects;
  }

  async current(): Promise<{ readonly node: ComparedNode; readonly view: ClusterChecksums }> {
    const view = this.views.at(-1);
    const isYoung = this.#shell.clock.monotonicMs() - this.#openedMs < viewMsMax;
    if (this.#node !== null && view !== undefined && isYoung) return { node: this.#node, view };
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
    this.#node = checksumNode(await this.#source.choose(), this.#shell);
    const request = { isBackground: true, method: compareMethod, isPolling: true };
    this.#rowFormat = rowFormatOf((await this.#node.ask('begin', request)).revision);
    return this.#node;
  }

  async #openView(node: ComparedNode): Promise<ClusterChecksums> {
    const isOfReplica = this.#source.isReplica;
    const rowFormat = this.#rowFormat;
    const point = await (isOfReplica
      ? node.ask('view', { rowFormat })
      : node.ask('lead', { behind: [], rowFormat }));
    const view = { node: node.id, isOfReplica, point, rowFormat, definitions: [], ranges: [] };
    this.views.push(view);
    this.#openedMs = this.#shell.clock.monotonicMs();
    return view;
  }
}

/** Waits for each answer as long as the node makes progress. Version 0.2.0 reports no progress. */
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
  // Version 0.1.0 has no such route, and version 0.2.0 rejects the requests that it lacks.
  if (response.status === 404 || response.status === 400) {
    await response.body?.cancel();
    throw new CompareError('never', `${id} runs a version that computes no checksums: upgrade it`);
  }
  return compareAnswerOf((await answerOf(response).catch(unreachable)) as CompareReply);
}
