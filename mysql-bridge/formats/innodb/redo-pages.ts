// Finds the records of an InnoDB redo log that allocate and create pages. Parsing the log would
// need the layout of every kind of record in every MySQL version, so this searches for their bytes.
// A row that happens to have those bytes adds to the result, but no such record is missed.

/** Since MySQL 8.0.30, and before. */
export const redoPath: RegExp = /^#innodb_redo\/#ib_redo\d+$|^ib_logfile\d+$/;
export const redoHeaderBytes = 2048;

const block = { bytes: 512, length: 4, dataStart: 12, dataEnd: 508 } as const;
const encryptedBit = 0x8000;
/** MLOG_1BYTE, MLOG_INIT_FILE_PAGE2 and MLOG_MULTI_REC_END. */
const recordTypes = { writeByte: 1, createPage: 59, endOfGroup: 31 } as const;
/** A byte of a bitmap of free pages has every second bit set, and so is written in two bytes. */
const bitmapValue = { mask: 0xffaa, bits: 0x80aa } as const;
/** Two types and three numbers. */
const patternBytesMax = 17;

/** The first byte of a number says how long it is. Numbers just below 2^32 are short too. */
const numberForms = [
  { below: 0x80, bytes: 1, bits: 7, base: 0 },
  { below: 0xc0, bytes: 2, bits: 14, base: 0 },
  { below: 0xe0, bytes: 3, bits: 21, base: 0 },
  { below: 0xf0, bytes: 4, bits: 28, base: 0 },
  { below: 0xf8, bytes: 5, bits: 32, base: 0 },
  { below: 0xfc, bytes: 2, bits: 10, base: 0xffff_fc00 },
  { below: 0xfe, bytes: 3, bits: 17, base: 0xfffe_0000 },
  { below: 0xff, bytes: 4, bits: 24, base: 0xff00_0000 },
] as const;

export interface PageRecord {
  readonly space: number;
  readonly page: number;
  /** The byte of a descriptor page that the record changes; null if it creates the page. */
  readonly bitmapOffset: number | null;
}

/** Takes the files of a redo log in their order, without their headers. */
export class RedoScanner {
  /** If so, the log may create pages that were not found. */
  isEncrypted = false;
  #partialBlock: Buffer = Buffer.alloc(0);
  /** The end of the records so far, which is searched when the bytes after it have come. */
  #tail: Buffer = Buffer.alloc(0);

  take(chunk: Uint8Array): readonly PageRecord[] {
    let rest = Buffer.concat([this.#partialBlock, chunk]);
    const parts = [this.#tail];
    for (; rest.length >= block.bytes; rest = rest.subarray(block.bytes)) {
      this.isEncrypted ||= (rest.readUInt16BE(block.length) & encryptedBit) !== 0;
      parts.push(rest.subarray(block.dataStart, block.dataEnd));
    }
    const records = Buffer.concat(parts);
    this.#partialBlock = rest;
    this.#tail = records.subarray(-patternBytesMax);
    return recordsBefore(records, records.length - patternBytesMax);
  }

  finish(): readonly PageRecord[] {
    return recordsBefore(this.#tail, this.#tail.length);
  }
}

function recordsBefore(records: Buffer, end: number): readonly PageRecord[] {
  const found: PageRecord[] = [];
  for (let at = 0; at < end; at += 1) {
    if (records[at] !== recordTypes.createPage && records[at] !== recordTypes.writeByte) continue;
    const record = recordAt(records, at);
    if (record !== null) found.push(record);
  }
  return found;
}

function recordAt(records: Buffer, offset: number): PageRecord | null {
  const space = numberAt(records, offset + 1);
  const page = space && numberAt(records, space.end);
  if (space === null || page === null) return null;
  const id = { space: space.value, page: page.value };
  if (records[offset] === recordTypes.writeByte) {
    const value = page.end + 4 <= records.length ? records.readUInt16BE(page.end + 2) : 0;
    const isBitmap = (value & bitmapValue.mask) === bitmapValue.bits;
    return isBitmap ? { ...id, bitmapOffset: records.readUInt16BE(page.end) } : null;
  }
  // A real record is followed by another for the same tablespace, or by the end of its group.
  const isRecord =
    records[page.end] === recordTypes.endOfGroup ||
    numberAt(records, page.end + 1)?.value === space.value;
  return isRecord ? { ...id, bitmapOffset: null } : null;
}

function numberAt(records: Buffer, offset: number): { value: number; end: number } | null {
  const form = numberForms.find(({ below }) => (records[offset] ?? 0xff) < below);
  if (form === undefined || offset + form.bytes > records.length) return null;
  const value = form.base + (records.readUIntBE(offset, form.bytes) % 2 ** form.bits);
  return { value, end: offset + form.bytes };
}
