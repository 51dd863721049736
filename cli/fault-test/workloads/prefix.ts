import {
  type ClientWorkload,
  readOnlySession,
  readWriteSession,
  type SessionContext,
  type Step,
} from '../load/client-workload.ts';
import type { JsonValue } from '../load/operation-log.ts';
import type { Recorded } from '../load/recorder.ts';

// Checks that every read on the read-only port sees a prefix of one commit order, and that no
// connection goes back in time (HAZARDS C7). A lane is a counter row with the rows appended under
// it. The counter stays locked until the commit, so the positions in a lane are in commit order.

const counters = 'lanes';
const appends = 'lane_appends';
const laneCount = 4;
const tailLength = 5;
/** On the read-write port, one operation in this many is a read. */
const latestReadEvery = 8;
const writerConnectMs = 1000;

const lanes = Array.from({ length: laneCount }, (_, lane) => lane);

export const prefix: ClientWorkload = {
  name: 'prefix',
  streams: {
    prefix: {
      model: 'prefix',
      claim: 'all reads saw one order of commits, and no connection went back in time',
    },
  },
  rateMax: Number.POSITIVE_INFINITY,
  schema: [
    `CREATE TABLE ${counters} (lane INT PRIMARY KEY, length BIGINT NOT NULL)`,
    `CREATE TABLE ${appends} (lane INT NOT NULL, position BIGINT NOT NULL, element BIGINT NOT NULL, PRIMARY KEY (lane, position))`,
    `INSERT INTO ${counters} (lane, length) VALUES ${lanes.map((lane) => `(${lane}, 0)`).join(', ')}`,
  ],
  sessions: [
    readWriteSession({ begin: beginAppends }),
    readOnlySession({
      count: 2,
      isProcessPerConnection: true,
      begin: (context) => async () => void (await read(context, 'read')),
    }),
  ],
  killsItself: false,
  final: (context) => [() => read(context, 'read-latest')],
};

/**
 * Also demands that the read-only port is linearizable. binraft does not promise that, so this
 * workload shows that the checks can fail.
 */
export const linearizablePrefix: ClientWorkload = {
  ...prefix,
  name: 'linearizable-prefix',
  sessions: [
    ...prefix.sessions,
    readOnlySession({ isProcessPerConnection: true, begin: beginReadsAfterWrites }),
  ],
};

/** Reads right after a commit, when a replica is most likely to be stale. */
function beginReadsAfterWrites(context: SessionContext): Step {
  const writer = context.anotherSession('read-write');
  return async () => {
    if ((await writer.ready(AbortSignal.timeout(writerConnectMs))) === 'stopped') return;
    const { type } = await append({ ...context, session: writer }, 0, context.uniqueNumber());
    if (type === 'ok') await read(context, 'read-latest');
    else writer.drop();
  };
}

function beginAppends(context: SessionContext): Step {
  const { random } = context;
  return async () => {
    if (random.below(0, latestReadEvery) === 0) await read(context, 'read-latest');
    else await append(context, random.below(0, laneCount), context.uniqueNumber());
  };
}

function append(context: SessionContext, lane: number, element: number): Promise<Recorded> {
  const { session } = context;
  return context.record({
    stream: 'prefix',
    f: 'append',
    input: [lane, element],
    attempt: () =>
      session.transaction(async () => {
        await session.change(`UPDATE ${counters} SET length = length + 1 WHERE lane = ?`, [lane]);
        const [row] = await session.rows(`SELECT length FROM ${counters} WHERE lane = ?`, [lane]);
        const position = Number(row?.['length']);
        await session.change(`INSERT INTO ${appends} (lane, position, element) VALUES (?, ?, ?)`, [
          lane,
          position,
          element,
        ]);
        return [lane, element, position];
      }),
  });
}

function read(context: SessionContext, f: 'read' | 'read-latest'): Promise<Recorded> {
  return context.record({
    stream: 'prefix',
    f,
    input: null,
    attempt: async () => {
      // One statement sees one snapshot. The join has no upper bound, so a row with a position
      // above the counter would be noticed.
      const rows = await context.session.rows(
        `SELECT l.lane, l.length, a.position, a.element FROM ${counters} l
           LEFT JOIN ${appends} a ON a.lane = l.lane AND a.position > l.length - ${tailLength}
          ORDER BY l.lane, a.position`,
      );
      return [...Map.groupBy(rows, (row) => Number(row['lane']))].map(
        ([lane, found]): JsonValue => [
          lane,
          Number(found[0]?.['length']),
          found
            .filter((row) => row['position'] !== null)
            .map((row) => [Number(row['position']), Number(row['element'])]),
        ],
      );
    },
  });
}
