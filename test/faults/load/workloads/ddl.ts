import {
  type ClientWorkload,
  readWriteSession,
  type SessionContext,
  type Step,
} from '../../../../cli/fault-test/load/client-workload.ts';
import type { Recorded } from '../../../../cli/fault-test/load/recorder.ts';
import { addElement, readElements } from '../../../../cli/fault-test/workloads/elements.ts';
import { faultsDatabase } from '../accounts.ts';
import { change, lookUp } from './objects.ts';

// Schema changes beside writes (HAZARDS H5, G8): tables made, altered and dropped, and rows
// inserted into one that gets and loses a column all the time.

const busy = `${faultsDatabase}.altered`;
/** The most tables that a session keeps, so that the schema does not grow with the run. */
const tablesPerSession = 20;
const slow = 60_000;

export const ddl: ClientWorkload = {
  name: 'ddl',
  streams: {
    ddl: { model: 'register', initial: 'gone' },
    'ddl-rows': { model: 'set' },
    'ddl-alter': null,
  },
  // A DDL statement takes tens of milliseconds on each node, and all later commits wait for it.
  rateMax: 12,
  schema: [`CREATE TABLE ${busy} (id BIGINT PRIMARY KEY)`],
  sessions: [
    readWriteSession({ count: 1, statementTimeoutMs: slow, begin: beginTables }),
    readWriteSession({ count: 1, statementTimeoutMs: slow, begin: beginRows }),
  ],
  killsItself: false,
  final: (context) => [() => readRows(context)],
};

function beginTables(context: SessionContext): Step {
  const { random } = context;
  const names = Array.from({ length: tablesPerSession }, () => `t_${context.uniqueNumber()}`);
  return async () => {
    const name = names[random.below(0, names.length)] ?? '';
    const table = `${faultsDatabase}.${name}`;
    const kind = random.below(0, 8);
    if (kind < 3) await lookUp(context, { stream: 'ddl', object: name, sql: countTable(name) });
    else if (kind < 5) {
      await change(context, {
        stream: 'ddl',
        object: name,
        presence: 'there',
        sql: `CREATE TABLE ${table} (id INT PRIMARY KEY)`,
      });
    } else if (kind < 7) {
      await change(context, {
        stream: 'ddl',
        object: name,
        presence: 'gone',
        sql: `DROP TABLE ${table}`,
      });
    } else await alterBusy(context);
  };
}

/**
 * Several sessions add and drop the column, so its presence is not checked. Only the rows and the
 * equality of the nodes are.
 */
async function alterBusy(context: SessionContext): Promise<void> {
  const column = `c_${context.random.below(0, 3)}`;
  const isAdding = context.random.below(0, 2) === 0;
  const what = isAdding
    ? `ADD COLUMN ${column} VARCHAR(20) DEFAULT 'new'`
    : `DROP COLUMN ${column}`;
  await context.record({
    stream: 'ddl-alter',
    f: 'alter',
    input: what,
    attempt: async () => {
      await context.session.change(`ALTER TABLE ${busy} ${what}`);
      return what;
    },
  });
}

function beginRows(context: SessionContext): Step {
  return async () => {
    await addElement(context, {
      stream: 'ddl-rows',
      insert: async (element) => {
        await context.session.change(`INSERT INTO ${busy} (id) VALUES (?)`, [element]);
      },
    });
  };
}

function readRows(context: SessionContext): Promise<Recorded> {
  return readElements(context, { stream: 'ddl-rows', sql: `SELECT id FROM ${busy}` });
}

function countTable(name: string): string {
  return `SELECT COUNT(*) AS found FROM information_schema.tables WHERE table_schema = '${faultsDatabase}' AND table_name = '${name}'`;
}
