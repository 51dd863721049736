import { HistoryMalformedError } from '../errors.ts';
import type { HistoryValue, ProcessName } from '../history.ts';
import { formatValue } from '../values.ts';
import type { RawEvent } from './event-source.ts';

export const eventTypes = ['invoke', 'ok', 'fail', 'info'] as const;
export type EventType = (typeof eventTypes)[number];

/** The call or the end of an operation. Other keys in the file are ignored. */
export interface HistoryEvent {
  readonly process: ProcessName;
  readonly type: EventType;
  readonly f: string;
  readonly value: HistoryValue;
  readonly timeNanos: number | null;
  /** The event's `:index`, if the file has one. */
  readonly index: number | null;
  readonly line: number;
}

/** Validates an event. Throws `HistoryMalformedError` with its line. */
export function eventFrom({ map, line, column }: RawEvent): HistoryEvent {
  const refuse = (reason: string): never => {
    throw new HistoryMalformedError({ line, column }, reason);
  };
  const type = eventTypes.find((known) => known === map.get('type'));
  const process = processName(map.get('process') ?? null);
  const f = map.get('f') ?? null;
  if (process === null) {
    const found = formatValue(map.get('process') ?? null, 60);
    return refuse(`an event needs :process, a whole number or a name, not ${found}`);
  }
  if (type === undefined) {
    const found = formatValue(map.get('type') ?? null, 60);
    return refuse(`an event needs :type, one of :invoke, :ok, :fail, :info, not ${found}`);
  }
  if (typeof f !== 'string' && typeof process === 'number') {
    return refuse(`an event needs :f, a name, not ${formatValue(f, 60)}`);
  }
  return {
    process,
    type,
    f: typeof f === 'string' ? f : formatValue(f, 60),
    value: map.get('value') ?? null,
    timeNanos: numberOrNull(map.get('time')),
    index: numberOrNull(map.get('index')),
    line,
  };
}

/** Clients are numbers, also where a converter made strings of them. */
function processName(value: HistoryValue): ProcessName | null {
  if (typeof value === 'number' && Number.isInteger(value)) return value;
  if (typeof value !== 'string' || value === '') return null;
  return /^\d{1,15}$/.test(value) ? Number(value) : value;
}

function numberOrNull(value: HistoryValue | undefined): number | null {
  if (typeof value === 'bigint') return Number(value);
  return typeof value === 'number' && Number.isFinite(value) ? value : null;
}
