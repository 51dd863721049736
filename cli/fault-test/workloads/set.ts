import {
  type ClientWorkload,
  readWriteSession,
  type SessionContext,
  type Step,
} from '../load/client-workload.ts';
import type { Recorded } from '../load/recorder.ts';
import { addElement, readElements } from './elements.ts';

// Unique inserts. Every acknowledged row must be found, and no row that failed or was never sent
// (HAZARDS G3, G4, C5).

const table = 'elements';
/** A session reads the whole set at most this often. */
const readSeconds = 60;

export const set: ClientWorkload = {
  name: 'set',
  streams: {
    set: {
      model: 'set-full',
      claim: 'no acknowledged insert is missing, and no failed insert appeared',
    },
  },
  rateMax: Number.POSITIVE_INFINITY,
  schema: [`CREATE TABLE ${table} (id BIGINT PRIMARY KEY)`],
  sessions: [readWriteSession({ begin })],
  killsItself: false,
  final: (context) => [() => read(context)],
};

function begin(context: SessionContext): Step {
  let readDue = context.elapsedSeconds() + context.random.below(5, readSeconds);
  return async () => {
    if (context.elapsedSeconds() >= readDue) {
      // With a fixed interval, the history would grow with the square of the run's length.
      readDue = context.elapsedSeconds() + Math.max(readSeconds, readDue / 5);
      await read(context);
      return;
    }
    await addElement(context, {
      stream: 'set',
      insert: async (element) => {
        await context.session.change(`INSERT INTO ${table} (id) VALUES (?)`, [element]);
      },
    });
  };
}

function read(context: SessionContext): Promise<Recorded> {
  return readElements(context, { stream: 'set', sql: `SELECT id FROM ${table}` });
}
