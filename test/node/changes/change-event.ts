export type EventRow = Readonly<Record<string, string | number | null>>;

/** An event as a consumer parses it. */
export interface ChangeEvent {
  readonly op?: 'c' | 'u' | 'd' | 'r' | 't';
  readonly before?: EventRow | null;
  readonly after?: EventRow | null;
  /** In place of `before` and `after`, if rows are grouped. */
  readonly rows?: readonly object[];
  readonly ddl?: string;
  readonly source: {
    readonly db: string;
    readonly table: string | null;
    readonly key?: readonly string[];
    readonly gtid: string | null;
    readonly row: number;
    readonly ts_ms: number;
  };
  readonly cursor?: string;
}

export function parseEvent(text: string): ChangeEvent {
  return JSON.parse(text);
}
