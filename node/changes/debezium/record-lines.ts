// A batch has one line for each record. Its fields are separated by tabs, which JSON escapes.

/** A record as Debezium would send it to Kafka. */
export interface ChangeRecord {
  /** The name has the form `schema.table`. */
  readonly table: string;
  /** JSON. Empty if the table has no primary key. */
  readonly key: string;
  /** JSON. Empty in the tombstone that follows a delete. */
  readonly value: string;
}

/** The fields that a line has. */
export type RecordLayout = 'value' | 'key-value' | 'table-key-value';

/** A tombstone has no line unless keys are written. */
export function recordLine({ table, key, value }: ChangeRecord, layout: RecordLayout): string {
  if (layout === 'value') return value === '' ? '' : `${value}\n`;
  const pair = `${key}\t${value}\n`;
  return layout === 'key-value' ? pair : `${JSON.stringify(table)}\t${pair}`;
}

/** Reads lines that have all three fields. */
export function readRecordLines(lines: Buffer): readonly ChangeRecord[] {
  return lines
    .toString()
    .split('\n')
    .slice(0, -1)
    .map((line) => {
      const [table = '', key = '', value = ''] = line.split('\t');
      return { table: JSON.parse(table), key, value };
    });
}
