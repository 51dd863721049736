import { ByteReader, BytesError } from '../../../base/bytes.ts';
import { counted, itemsOf, Kind } from './binary-json.ts';

// Applies the changes that `binlog_row_value_options=PARTIAL_JSON` logs in place of a document. It
// works on the binary format, because a text would turn dates and decimals into other types. Each
// change is an operation, a path and, unless it removes, a value.

interface Value {
  readonly kind: number;
  readonly bytes: Buffer;
}

/** A member of an object, or an element of an array, whose key is empty. */
interface Item extends Value {
  readonly key: Buffer;
}

interface Change {
  readonly isInsert: boolean;
  /** Null removes. */
  readonly value: Value | null;
}

/** A key, or a position in an array, where -1 is the last. */
type Leg = Buffer | number;

const Operation = { replace: 0, insert: 1, remove: 2 } as const;
const legPattern = /\.(?:("(?:[^"\\]|\\.)*")|([^.[]+))|\[(?:(\d+)|last(?:-(\d+))?)\]/gs;
const fixedBytes: readonly number[] = [0, 0, 0, 0, 1, 2, 2, 4, 4, 8, 8, 8];
const noKey = Buffer.alloc(0);

/** Throws `BytesError` or `RangeError` if the changes do not fit the document. */
export function applyJsonDiffs(document: Buffer, diffs: Buffer): Buffer {
  if (diffs.length === 0) return document;
  let root = documentOf(document);
  for (const reader = new ByteReader(diffs); reader.left > 0;) {
    const operation = reader.u8();
    const legs = legsOf(Buffer.from(reader.lengthEncodedBytes()).toString());
    const value =
      operation === Operation.remove ? null : documentOf(Buffer.from(reader.lengthEncodedBytes()));
    root = changed(root, legs, { isInsert: operation === Operation.insert, value });
  }
  return Buffer.concat([Buffer.of(root.kind), root.bytes]);
}

function documentOf(bytes: Buffer): Value {
  return valueAt(bytes, bytes.readUInt8(0), 1);
}

function valueAt(bytes: Buffer, kind: number, at: number): Value {
  let size = fixedBytes[kind] ?? 0;
  if (kind <= Kind.largeArray) {
    const width = kind === Kind.smallObject || kind === Kind.smallArray ? 2 : 4;
    size = bytes.readUIntLE(at + width, width);
  } else if (size === 0) {
    const text = counted(bytes, kind === Kind.opaque ? at + 1 : at);
    size = text.byteOffset + text.length - (bytes.byteOffset + at);
  }
  return { kind, bytes: bytes.subarray(at, at + size) };
}

function legsOf(path: string): readonly Leg[] {
  return Array.from(path.matchAll(legPattern), ([, quoted, bare, position, fromLast = '0']) => {
    if (quoted !== undefined) return Buffer.from(JSON.parse(quoted) as string);
    if (bare !== undefined) return Buffer.from(bare);
    return position === undefined ? -1 - Number(fromLast) : Number(position);
  });
}

function changed(parent: Value, [leg, ...rest]: readonly Leg[], change: Change): Value {
  if (leg === undefined) return change.value ?? parent;
  const isObject = parent.kind <= Kind.largeObject;
  const isArray = !isObject && parent.kind <= Kind.largeArray;
  // A path treats any other value as an array with one element.
  if (!isArray && (leg === 0 || leg === -1)) return changed(parent, rest, change);
  if (typeof leg === 'number' ? !isArray : !isObject) throw misfit();
  const items = itemsOf(parent.bytes, parent.kind, 0).map(
    ({ key, kind, at }): Item => ({ key: key ?? noKey, ...valueAt(parent.bytes, kind, at) }),
  );
  return containerOf(changedItems(items, leg, rest, change), isObject);
}

function changedItems(
  items: readonly Item[],
  leg: Leg,
  rest: readonly Leg[],
  change: Change,
): readonly Item[] {
  const { isInsert, value } = change;
  const { at, old } = find(items, leg);
  const key = typeof leg === 'number' ? noKey : leg;
  if (rest.length === 0 && isInsert && value !== null)
    return items.toSpliced(Math.max(at, 0), old && key === leg ? 1 : 0, { ...value, key });
  if (old === undefined) throw misfit();
  if (rest.length === 0 && value === null) return items.toSpliced(at, 1);
  return items.with(at, { ...changed(old, rest, change), key });
}

/** Where an item is, or belongs. Keys are sorted by their length, and then by their bytes. */
function find(items: readonly Item[], leg: Leg): { at: number; old: Item | undefined } {
  if (typeof leg === 'number') {
    const at = leg < 0 ? items.length + leg : leg;
    return { at, old: items[at] };
  }
  const at = items.filter(({ key }) => (key.length - leg.length || key.compare(leg)) < 0).length;
  return { at, old: items[at]?.key.equals(leg) ? items[at] : undefined };
}

/** Always in the large form, which fits any size. */
function containerOf(items: readonly Item[], isObject: boolean): Value {
  const entries = Buffer.alloc(8 + items.length * (isObject ? 11 : 5));
  const parts: Buffer[] = [entries];
  let [at, size] = [8, entries.length];
  const append = (bytes: Buffer): void => {
    at = entries.writeUInt32LE(size, at);
    parts.push(bytes);
    size += bytes.length;
  };
  for (const { key } of isObject ? items : []) {
    append(key);
    at = entries.writeUInt16LE(key.length, at);
  }
  for (const { kind, bytes } of items) {
    at = entries.writeUInt8(kind, at);
    if (kind < Kind.literal || kind > Kind.uint32) append(bytes);
    else if (kind === Kind.int16) at = entries.writeInt32LE(bytes.readInt16LE(), at);
    else at = entries.writeUInt32LE(bytes.readUIntLE(0, bytes.length), at);
  }
  entries.writeUInt32LE(items.length, 0);
  entries.writeUInt32LE(size, 4);
  return { kind: isObject ? Kind.largeObject : Kind.largeArray, bytes: Buffer.concat(parts) };
}

function misfit(): BytesError {
  return new BytesError('a logged change does not fit its JSON document');
}
