import type { SessionContext } from '../load/client-workload.ts';
import type { JsonValue } from '../load/operation-log.ts';
import type { Recorded } from '../load/recorder.ts';
import type { WorkloadRow } from '../load/workload-session.ts';

// A set of unique elements. Each operation adds one element, or reads all of them.

/** Adds a new, unique element. */
export function addElement(
  context: SessionContext,
  request: { readonly stream: string; readonly insert: (element: number) => Promise<void> },
): Promise<Recorded> {
  const element = context.uniqueNumber();
  return context.record({
    stream: request.stream,
    f: 'add',
    input: element,
    attempt: async () => {
      await request.insert(element);
      return element;
    },
  });
}

/** Reads the whole set. `elementOf` maps a row to its element, which by default is its id. */
export function readElements(
  context: SessionContext,
  request: {
    readonly stream: string;
    readonly sql: string;
    readonly elementOf?: (row: WorkloadRow) => JsonValue;
  },
): Promise<Recorded> {
  const { stream, sql, elementOf = idOf } = request;
  return context.record({
    stream,
    f: 'read',
    input: null,
    attempt: async () => (await context.session.rows(sql)).map(elementOf),
  });
}

function idOf(row: WorkloadRow): number {
  return Number(row['id']);
}
