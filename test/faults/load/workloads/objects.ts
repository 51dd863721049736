import type { SessionContext } from '../../../../cli/fault-test/load/client-workload.ts';
import type { JsonValue } from '../../../../cli/fault-test/load/operation-log.ts';
import type { Recorded } from '../../../../cli/fault-test/load/recorder.ts';

// Models tables, columns, accounts and grants as registers that hold `there` or `gone`. One session
// changes and reads each object, and it is read again at the end. Every statement is atomic (MySQL
// manual, "Atomic Data Definition Statement Support").

export type Presence = 'there' | 'gone';

export interface ObjectChange {
  readonly stream: string;
  readonly object: string;
  readonly presence: Presence;
  readonly sql: string;
}

export function change(context: SessionContext, order: ObjectChange): Promise<Recorded> {
  const { stream, object, presence, sql } = order;
  return context.record({
    stream,
    f: 'write',
    input: [object, presence],
    attempt: async () => {
      await context.session.change(sql);
      return [object, presence];
    },
  });
}

/** `sql` returns a count, which is positive if the object exists. */
export function lookUp(
  context: SessionContext,
  order: { readonly stream: string; readonly object: string; readonly sql: string },
): Promise<Recorded> {
  const { stream, object, sql } = order;
  return context.record({
    stream,
    f: 'read',
    input: [object, null],
    attempt: async (): Promise<JsonValue> => {
      const [row] = await context.session.rows(sql);
      return [object, Number(row?.['found']) > 0 ? 'there' : 'gone'];
    },
  });
}
