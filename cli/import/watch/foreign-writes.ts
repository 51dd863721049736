import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { objectLabel } from '../core/statement-target.ts';
import {
  keyOfObject,
  type LoggedChange,
  type WritingTransaction,
  type WrittenObject,
} from './logged-writes.ts';

// Remembers which objects of an import's schemas hold something that another session wrote. Pure.

export interface WatchedSchema {
  readonly name: string;
  /** The transactions in this GTID set do not count. */
  readonly since: string;
  /** Others may have written anything, up to this GTID set. Null if all writes are known. */
  readonly doubt: string | null;
  /** Each object with the last such transaction. */
  readonly written: readonly (WrittenObject & { readonly gtid: string })[];
}

const objectsMax = 1000;

export class ForeignWrites {
  readonly #schemas: Map<string, WatchedSchema>;

  constructor(schemas: readonly WatchedSchema[]) {
    this.#schemas = new Map(schemas.map((one) => [one.name, one]));
  }

  get schemas(): readonly WatchedSchema[] {
    return [...this.#schemas.values()];
  }

  /** What the schema held after these transactions is nobody else's. */
  watch(name: string, since: GtidSet): void {
    this.#schemas.set(name, { name, since: String(since), doubt: null, written: [] });
  }

  /** The log up to these transactions cannot be read. */
  doubt(name: string, upTo: GtidSet): void {
    const { since = '', written = [] } = this.#schemas.get(name) ?? {};
    this.#schemas.set(name, { name, since, written, doubt: String(upTo) });
  }

  /** After these transactions, the schema held only what the source holds too. */
  accept(name: string, upTo: GtidSet): void {
    const old = this.#schemas.get(name);
    if (old === undefined) return;
    const isLater = (gtids: string): boolean => !GtidSet.parse(gtids).isSubsetOf(upTo);
    const doubt = old.doubt !== null && isLater(old.doubt) ? old.doubt : null;
    const written = old.written.filter(({ gtid }) => isLater(gtid));
    this.#schemas.set(name, { name, since: String(upTo), doubt, written });
  }

  take({ gtid, isImport, changes }: WritingTransaction): void {
    const isTaken = ({ from = [] }: LoggedChange): boolean =>
      from.some((one) => this.writtenIn(one).length > 0);
    const counted = changes.filter(
      (change) =>
        this.#schemas.has(change.schema) && (change.isEmptied || !isImport || isTaken(change)),
    );
    for (const change of counted) this.#change(change, formatGtid(gtid));
  }

  /** The labels of what others have written to: this object, or anything in this schema. */
  writtenIn(object: WrittenObject): readonly string[] {
    return (this.#schemas.get(object.schema)?.written ?? [])
      .filter((one) => isWithin(one, object))
      .map(({ kind, schema, name }) => objectLabel(kind, schema, name));
  }

  isInDoubt(schema: string): boolean {
    return (this.#schemas.get(schema)?.doubt ?? null) !== null;
  }

  #change({ schema, kind, name, isEmptied }: LoggedChange, gtid: string): void {
    const old = this.#schemas.get(schema);
    if (old === undefined || GtidSet.parse(gtid).isSubsetOf(GtidSet.parse(old.since))) return;
    const object = { schema, kind, name };
    // A schema as such holds nothing that could be lost.
    if (kind === 'schema' && !isEmptied) return;
    const written = old.written.filter((one) => !isWithin(one, object));
    const isFull = !isEmptied && written.length >= objectsMax;
    if (!isEmptied && !isFull) written.push({ ...object, gtid });
    const doubt = kind === 'schema' ? null : old.doubt;
    this.#schemas.set(schema, { ...old, written, doubt: isFull ? gtid : doubt });
  }
}

function isWithin(one: WrittenObject, whole: WrittenObject): boolean {
  return whole.kind === 'schema' || keyOfObject(one) === keyOfObject(whole);
}
