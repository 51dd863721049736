import { cutText } from '../../../base/cut-text.ts';
import { JsonBytes } from '../../../base/json-bytes.ts';
import type { SchemaChange } from '../decode/statements.ts';
import { insertCursor, sourceMembers, tableFields } from '../envelope.ts';
import type {
  ChangePosition,
  EventFormat,
  Images,
  RowOp,
  StreamedTable,
  TableEvents,
} from '../event-format.ts';
import type { MissingChanges } from '../missing-changes.ts';
import type { ConnectSchema } from './connect-schema.ts';
import { type ChangeRecord, type RecordLayout, recordLine } from './record-lines.ts';
import { type DebeziumRow, RowEncoder } from './row-encoder.ts';

export interface DebeziumOptions {
  readonly layout: RecordLayout;
  /** Whether each key and value comes with its schema. */
  readonly hasSchema: boolean;
}

interface RowChange {
  readonly op: RowOp;
  readonly before?: DebeziumRow;
  readonly after?: DebeziumRow;
}

const quotedCharactersMax = 200;

/** Writes rows as Debezium's MySQL connector does, for programs that were made to read those. */
export class DebeziumFormat implements EventFormat {
  readonly #options: DebeziumOptions;
  readonly #missing: MissingChanges;
  readonly #image = new JsonBytes();
  /** The text that follows the last JSON member of the newest event. */
  #tail = '';

  constructor(options: DebeziumOptions, missing: MissingChanges) {
    this.#options = options;
    this.#missing = missing;
  }

  forTable(table: StreamedTable): TableEvents {
    const encoder = new RowEncoder(table, this.#options.hasSchema, (text) =>
      this.#missing.warn(text),
    );
    const fields = tableFields(table.schema, table.name, table.key);
    const wrapKey = this.#wrapperOf(encoder.keySchema);
    const wrapValue = this.#wrapperOf(encoder.valueSchema);
    const recordOf = ({ op, before, after }: RowChange, position: ChangePosition): ChangeRecord => {
      const key = (after ?? before)?.key ?? null;
      const images = `"before":${before?.value ?? null},"after":${after?.value ?? null}`;
      return {
        table: `${table.schema}.${table.name}`,
        key: key === null ? '' : wrapKey(key),
        value: wrapValue(`{"op":"${op}",${images},${sourceMembers(fields, position)}}`),
      };
    };
    return (op, { gtid, timeMs }) => ({
      write: (out, row, images) => {
        for (const change of changesOf(op, () => encoder.encode(this.#nextImage(images))))
          this.#writeRecord(out, recordOf(change, { gtid, timeMs, row }), change.op);
        return 1;
      },
    });
  }

  /** Consumers of this format fail on any event that is not a row. */
  writeStatement(_out: JsonBytes, { ddl, effect, changesValues }: SchemaChange): boolean {
    if (effect === 'none') return false;
    const cut = ddl.length > quotedCharactersMax ? `${cutText(ddl, quotedCharactersMax)}…` : ddl;
    const problemOf = (action: string): string =>
      `${JSON.stringify(cut)} ${action}, and Debezium's format has no event for it`;
    if (effect === 'removes' || changesValues) {
      this.#missing.report({
        code: 'CHANGES_ROWS_REMOVED',
        problem: problemOf(effect === 'removes' ? 'removes or replaces rows' : 'may change values'),
        advice: "Make the same change to the consumer's data, start with a new initial copy",
      });
    } else this.#missing.warn(problemOf('changes the definition of a table'));
    return false;
  }

  appendCursor(out: JsonBytes, cursor: string): void {
    insertCursor(out, cursor, this.#tail);
  }

  #writeRecord(out: JsonBytes, record: ChangeRecord, op: RowOp): void {
    const { layout, hasSchema } = this.#options;
    const hasTombstone = op === 'd' && record.key !== '';
    const tombstone = hasTombstone ? recordLine({ ...record, value: '' }, layout) : '';
    out.text(recordLine(record, layout) + tombstone);
    this.#tail = `${hasSchema ? '}}' : '}'}\n${tombstone}`;
  }

  #wrapperOf(schema: ConnectSchema): (payload: string) => string {
    if (!this.#options.hasSchema) return (payload) => payload;
    const head = `{"schema":${JSON.stringify(schema)},"payload":`;
    return (payload) => `${head}${payload}}`;
  }

  #nextImage(images: Images): string {
    images.write(this.#image);
    return this.#image.take(this.#image.length).toString();
  }
}

/** After an update of the key, a consumer that stores rows by key must remove the old row. */
function changesOf(op: RowOp, nextRow: () => DebeziumRow): readonly RowChange[] {
  if (op === 'd') return [{ op, before: nextRow() }];
  if (op !== 'u') return [{ op, after: nextRow() }];
  const before = nextRow();
  const after = nextRow();
  if (before.key === after.key) return [{ op, before, after }];
  return [
    { op: 'd', before },
    { op: 'c', after },
  ];
}
