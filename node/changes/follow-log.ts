import { hash, randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { after } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { decodeServerUuid } from '../../mysql-bridge/formats/binlog/server-uuid.ts';
import { DumpClient } from '../../mysql-bridge/server/client/dump-client.ts';
import type { ChangeBatch } from './batcher.ts';
import { BinlogEvents } from './binlog-events.ts';
import {
  ChangeDecoder,
  type ChangeDecoderOptions,
  type FactsWanted,
} from './decode/change-decoder.ts';
import { type NodeEndpoint, type NodePorts, NodeTurns, type TurnOptions } from './node-turns.ts';

/** How one consumer reads the binlog ports. */
export interface LogAccess extends TurnOptions {
  readonly binlog: NodePorts;
  /** The consumer's name; empty if it has none. */
  readonly name: string;
}

export interface FollowedRange extends ChangeDecoderOptions {
  /** The stream ends when it has passed all of these transactions. Null: it never ends. */
  readonly until: GtidSet | null;
  /** Gives `cascades` or `grants` what it needs for the transactions after `seen`. */
  readonly learn?: (seen: GtidSet, facts: FactsWanted) => Promise<void>;
}

const heartbeatPeriodMs = 1000;
const loginTimeoutMs = scaledDeadline(5000);
/** A consumer gets its cursor this often when none of its tables changes. */
const progressMs = 5000;

/** Every transaction that was acknowledged before this call. */
export async function committedNow(access: LogAccess): Promise<GtidSet> {
  const turns = new NodeTurns(access.binlog, access);
  return await turns.untilDone(async (endpoint) => {
    await using client = await openDump(endpoint, access);
    return GtidSet.parse(await answerOf(client, client.committedGtids(), access));
  });
}

/**
 * The changes after a cursor, each once, from whichever node serves. The first batch has no events,
 * and says that a node has accepted the cursor. Rejects with a ChangesError.
 */
export async function* followLog(
  range: FollowedRange,
  access: LogAccess,
): AsyncGenerator<ChangeBatch, void> {
  const decoder = new ChangeDecoder(range);
  const turns = new NodeTurns(access.binlog, access);
  for (;;) {
    const endpoint = await turns.next();
    try {
      await using client = await openDump(endpoint, access);
      using _closer = closeOnAbort(client, access.signal);
      const hasLowerCaseNames = await answerOf(client, client.hasLowerCaseNames(), access);
      decoder.restart({ hasLowerCaseNames });
      const events = new BinlogEvents(client, decoder.seen, access.clock);
      return yield* readDump({ events, decoder, turns }, range, access);
    } catch (thrown) {
      // Transactions that ended before the failure are valid.
      yield* decoder.flush();
      // No other node helps if the primary is missing, so only a patient stream goes on waiting.
      if (range.cascades?.isWaiting === true && !access.isPatient) throw thrown;
      turns.failed(thrown);
    }
  }
}

async function* readDump(
  dump: {
    readonly events: BinlogEvents;
    readonly decoder: ChangeDecoder;
    readonly turns: NodeTurns;
  },
  { until, learn }: FollowedRange,
  { clock }: LogAccess,
): AsyncGenerator<ChangeBatch, void> {
  const { events, decoder, turns } = dump;
  const isOver = (): boolean => until?.isSubsetOf(decoder.seen) === true;
  let sentMs = Number.NEGATIVE_INFINITY;
  do {
    const arrived = await events.next();
    turns.served();
    if (clock.monotonicMs() - sentMs >= progressMs) {
      yield* decoder.progress();
      sentMs = clock.monotonicMs();
    }
    for (const batch of batchesOf(arrived, decoder, isOver)) {
      if ('wanted' in batch) {
        yield* decoder.flush();
        await learn?.(decoder.seen, batch);
        continue;
      }
      yield batch;
      sentMs = clock.monotonicMs();
    }
  } while (!isOver());
  yield* decoder.progress();
}

function* batchesOf(
  events: Iterable<Buffer>,
  decoder: ChangeDecoder,
  isOver: () => boolean,
): Generator<ChangeBatch | FactsWanted, void> {
  for (const event of events) {
    if (isOver()) break;
    yield* decoder.take(event);
  }
  yield* decoder.flush();
}

/** A name gives the same identity at every start, by which a node knows the consumer again. */
export function openDump(
  endpoint: NodeEndpoint,
  { binlog, name, clock }: LogAccess,
): Promise<DumpClient> {
  const digest = hash('sha256', `binraft consumer ${name || randomUUID()}`, 'buffer');
  return DumpClient.open({
    endpoint,
    account: endpoint.account ?? binlog.account,
    serverId: digest.readUInt32BE(16) || 1,
    replicaUuid: decodeServerUuid(digest.subarray(0, 16)),
    consumer: name,
    heartbeatPeriodMs,
    isSemisync: false,
    loginTimeoutMs,
    clock,
  });
}

/** Closing the connection makes a question fail that a node does not answer. */
function answerOf<Answer>(
  client: DumpClient,
  question: Promise<Answer>,
  { clock }: LogAccess,
): Promise<Answer> {
  return question.finally(after(clock, loginTimeoutMs, () => void client.close()));
}

export function closeOnAbort(client: DumpClient, signal: AbortSignal): Disposable {
  signal.throwIfAborted();
  return addAbortListener(signal, () => void client.close());
}
