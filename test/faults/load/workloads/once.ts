import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../../../base/errors.ts';
import {
  type ClientWorkload,
  readWriteSession,
  type SessionContext,
  type Step,
} from '../../../../cli/fault-test/load/client-workload.ts';
import { Abandoned } from '../../../../cli/fault-test/load/outcome.ts';
import type { Recorded } from '../../../../cli/fault-test/load/recorder.ts';
import type { WorkloadSession } from '../../../../cli/fault-test/load/workload-session.ts';
import { addElement, readElements } from '../../../../cli/fault-test/workloads/elements.ts';
import { onceObjects } from '../../../../cli/install-once/once-objects.ts';
import { faultsDatabase } from '../accounts.ts';

// Exactly once by an idempotency key: three sessions place the same order at the same time, and
// each repeats it blindly after any error. The table has no key that would stop a second row.

const table = `${faultsDatabase}.orders`;
const attemptsAtOnce = 3;
const patienceMs = 20_000;
const retryPauseMs = 100;

export const once: ClientWorkload = {
  name: 'once',
  streams: { once: { model: 'set' } },
  rateMax: 5,
  schema: [
    `CREATE TABLE ${table} (serial BIGINT AUTO_INCREMENT PRIMARY KEY, id BIGINT NOT NULL)`,
    ...onceObjects().flatMap(({ kind, sql }) => (kind === 'event' ? [] : sql)),
  ],
  sessions: [readWriteSession({ begin, count: 1 })],
  killsItself: false,
  final: (context) => [() => read(context)],
};

function begin(context: SessionContext): Step {
  const others = Array.from({ length: attemptsAtOnce - 1 }, () => context.anotherSession());
  const insert = async (order: number): Promise<void> => {
    const attempts = [context.session, ...others].map((session) => insist(session, order));
    await Promise.allSettled(attempts);
    // One answer is a promise to the customer. An attempt that gave up may still have committed.
    await Promise.any(attempts).catch(({ errors }: AggregateError) => {
      throw new Abandoned(`no attempt got an answer: ${messageOf(errors[0])}`);
    });
  };
  return async () => {
    await addElement(context, { stream: 'once', insert });
  };
}

/** Resolves when this session has placed the order, or was told that it is placed. */
async function insist(session: WorkloadSession, order: number): Promise<void> {
  const signal = AbortSignal.timeout(patienceMs);
  for (;;) {
    try {
      await session.ready(signal);
      return await session.transaction(async () => {
        await session.change(`CALL ${faultsDatabase}.once(?)`, [`order ${order}`]);
        await session.change(`INSERT INTO ${table} (id) VALUES (?)`, [order]);
      });
    } catch (thrown) {
      if (messageOf(thrown).includes('ONCE_DONE')) return;
      session.drop();
      if (signal.aborted) throw thrown;
    }
    await delay(retryPauseMs);
  }
}

function read(context: SessionContext): Promise<Recorded> {
  return readElements(context, { stream: 'once', sql: `SELECT id FROM ${table}` });
}
