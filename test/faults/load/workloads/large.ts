import {
  type ClientWorkload,
  readWriteSession,
  type SessionContext,
  type Step,
} from '../../../../cli/fault-test/load/client-workload.ts';
import type { Recorded } from '../../../../cli/fault-test/load/recorder.ts';
import { addElement, readElements } from '../../../../cli/fault-test/workloads/elements.ts';
import { faultsDatabase } from '../accounts.ts';

// Transactions of 1 to 64 MiB among small ones (HAZARDS G9, H19). The server builds the bytes; what
// they are follows from the row's id, so a read can tell whether a row is whole.

const table = `${faultsDatabase}.large`;
const mebibyte = 1 << 20;
const sizesMebibytes = [1, 1, 2, 4, 8, 16];
const largestMebibytes = 64;
/**
 * Only runs of this length use the largest size. It blocks other commits for as long as a fault
 * lasts on a busy machine, and short runs need that time for faults.
 */
const secondsForLargest = 600;
/** The minimum interval between large transactions. The small ones in between show their impact. */
const secondsBetween = 20;
/** Limits the data of a whole run, because each node stores it several times. */
const runMebibytesMax = 512;
const meanMebibytes = 96 / 7;
const smallBytes = 64;
const slow = 120_000;

export const large: ClientWorkload = {
  name: 'large',
  streams: { large: { model: 'set' } },
  rateMax: 6,
  schema: [
    `CREATE TABLE ${table} (id BIGINT PRIMARY KEY, size BIGINT NOT NULL, value LONGBLOB NOT NULL)`,
  ],
  sessions: [readWriteSession({ count: 1, statementTimeoutMs: slow, begin })],
  killsItself: false,
  final: (context) => [() => read(context)],
};

function begin(context: SessionContext): Step {
  const { random, plannedSeconds, ratePerSecond } = context;
  const largeCount = Math.floor(runMebibytesMax / meanMebibytes);
  const seconds = Math.max(secondsBetween, plannedSeconds / largeCount);
  const sizes =
    plannedSeconds < secondsForLargest ? sizesMebibytes : [...sizesMebibytes, largestMebibytes];
  const smallPerLarge = Math.max(1, Math.round(seconds * ratePerSecond));
  return async () => {
    const isLarge = random.below(0, smallPerLarge) === 0;
    const mebibytes = sizes[random.below(0, sizes.length)] ?? 1;
    await insert(context, isLarge ? mebibytes * mebibyte : smallBytes);
  };
}

async function insert(context: SessionContext, bytes: number): Promise<void> {
  await addElement(context, {
    stream: 'large',
    insert: async (id) => {
      await context.session.change(
        `INSERT INTO ${table} (id, size, value) VALUES (?, ?, REPEAT(SHA2(?, 256), ?))`,
        [id, bytes, String(id), bytes / smallBytes],
      );
    },
  });
}

function read(context: SessionContext): Promise<Recorded> {
  return readElements(context, {
    stream: 'large',
    sql: `SELECT id, value = REPEAT(SHA2(CAST(id AS CHAR), 256), size DIV ${smallBytes}) AS whole FROM ${table}`,
    elementOf: (row) =>
      Number(row['whole']) === 1 ? Number(row['id']) : `${String(row['id'])} damaged`,
  });
}
