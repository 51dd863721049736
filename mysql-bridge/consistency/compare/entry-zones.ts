import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { zoneOfEntries } from '../../replication/replay/settings/index-lookups.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { CompareError } from '../repair/compare-error.ts';
import type { CompareAnswers, ComparedNode, CompareRequest } from './compare-protocol.ts';
import { compareFaultOf } from './compare-session.ts';

// Both sides of the request `entryZone`: in which time zone has the primary indexed these rows?

type Question = CompareRequest<'entryZone'>['with'];

interface Parts {
  readonly node: string;
  readonly clock: Clock;
  readonly feed: { readonly committed: GtidSet };
  readonly ledger: { caughtUpTo(index: LogIndex): Promise<void> };
  role(): string;
  connect(): SqlConnection;
}

/** A replica's feed waits for the answer, so this is shorter than a failover. */
const answerMsMax = scaledDeadline(600);

/** Null if no zone fits, or the primary does not answer in time. */
export async function askEntryZone(
  primary: ComparedNode,
  question: Question,
  clock: Clock,
): Promise<string | null> {
  const stop = new AbortController();
  const stopTimer = after(clock, answerMsMax, () => stop.abort());
  try {
    return (await primary.ask('entryZone', question, stop.signal)).zone;
  } catch (thrown) {
    endOnAssertion(thrown);
    return null;
  } finally {
    stopTimer();
  }
}

/** Answers from the present data, beside any comparison. */
export class EntryZones {
  readonly #parts: Parts;
  /** Each replica asks one question at a time, which limits their number. */
  readonly #idle: SqlConnection[] = [];

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Rejects with CompareError. */
  async answer(question: Question): Promise<CompareAnswers['entryZone']> {
    const { clock, connect, feed, ledger, node } = this.#parts;
    if (this.#parts.role() !== 'primary')
      throw new CompareError('moment', `${node} is not the primary`);
    const endsMs = clock.monotonicMs() + answerMsMax;
    await ledger.caughtUpTo(logIndex(question.index));
    const connection = this.#idle.pop() ?? connect();
    const ask = (sql: string): ReturnType<SqlConnection['query']> => {
      const timeoutMs = Math.ceil(endsMs - clock.monotonicMs());
      if (timeoutMs <= 0) throw new CompareError('moment', `${node} has found no zone in time`);
      return connection.query(sql, { timeoutMs });
    };
    try {
      // A transaction reaches the replicas a moment before the primary's own server commits it.
      await ask(`SELECT WAIT_FOR_EXECUTED_GTID_SET('${feed.committed}', ${answerMsMax / 1000})`);
      const zone = await zoneOfEntries(ask, question);
      this.#idle.push(connection);
      return { zone };
    } catch (thrown) {
      connection.close();
      throw compareFaultOf(thrown);
    }
  }

  close(): void {
    for (const connection of this.#idle.splice(0)) connection.close();
  }
}
