import {
  type ClientWorkload,
  currentKey,
  readOnlySession,
  readWriteSession,
  type SessionContext,
} from '../../../../cli/fault-test/load/client-workload.ts';
import type { Recorded } from '../../../../cli/fault-test/load/recorder.ts';
import { faultsDatabase, limited } from '../accounts.ts';

// Registers that are written on the read-write port and read on the read-only port, by an account
// with `staleMs: 0` and limits (HAZARDS C12). Each read sees what was acknowledged before it, and
// what other replicas have shown, so the history is linearizable. A refused write must not appear.

const table = `${faultsDatabase}.fresh`;
/** One register at a time, so that many reads come right after a write. */
const keys = { count: 1, seconds: 3 };

export const fresh: ClientWorkload = {
  name: 'fresh',
  streams: { fresh: { model: 'register' } },
  rateMax: 40,
  schema: [`CREATE TABLE ${table} (id BIGINT PRIMARY KEY, value BIGINT NOT NULL)`],
  sessions: [
    readWriteSession({ account: limited, begin: (context) => () => write(context) }),
    readOnlySession({
      account: limited,
      count: 2,
      begin: (context) => async () => void (await read(context)),
    }),
  ],
  killsItself: false,
  final: (context) => [() => read(context)],
};

function read(context: SessionContext): Promise<Recorded> {
  const key = currentKey(context, keys);
  return context.record({
    stream: 'fresh',
    f: 'read',
    input: [key, null],
    attempt: async () => {
      const [row] = await context.session.rows(`SELECT value FROM ${table} WHERE id = ?`, [key]);
      return [key, row === undefined ? null : Number(row['value'])];
    },
  });
}

async function write(context: SessionContext): Promise<void> {
  const pair = [currentKey(context, keys), context.uniqueNumber()];
  await context.record({
    stream: 'fresh',
    f: 'write',
    input: pair,
    attempt: async () => {
      await context.session.change(`REPLACE INTO ${table} (id, value) VALUES (?, ?)`, pair);
      return pair;
    },
  });
}
