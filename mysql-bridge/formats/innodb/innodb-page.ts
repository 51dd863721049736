import { crc32c } from '../../../base/crc32c.ts';
import { decompressPage } from './page-compression.ts';

// The checksums of an InnoDB page. A file can hold pages of every `innodb_checksum_algorithm`,
// because that variable is dynamic. So a page is intact if any algorithm accepts it.

/** Offsets in the header that every page has. The checksum is at offset 0. */
const header = { number: 4, lsn: 16, type: 24, unchecked: 26, space: 34, end: 38 } as const;
/** The trailer holds a second checksum and the low half of the log sequence number (LSN). */
const trailerBytes = 8;
const tablespaceFlagsOffset = 54;
const compressedType = 14;
const encryptedTypes: readonly number[] = [15, 16, 17];
/** What `innodb_checksum_algorithm = none` writes. */
const noChecksum = 0xdeadbeef;

export const pageBytesMin = 1024;
const pageBytesMax = 65_536;
const zeros = Buffer.alloc(pageBytesMax);

export interface PageFormat {
  /** The size of a page on disk. */
  readonly bytes: number;
  readonly extentPages: number;
  /** `ROW_FORMAT=COMPRESSED`, whose pages have other checksums and no trailer. */
  readonly hasCompressedRows: boolean;
}

/** Reads the format from the start of a tablespace. Returns null if InnoDB has no such format. */
export function pageFormatOf(start: Buffer): PageFormat | null {
  const flags = start.readUInt32BE(tablespaceFlagsOffset);
  const compressedShift = (flags >>> 1) & 15;
  const shift = (flags >>> 6) & 15;
  const bytesInMemory = shift === 0 ? 16_384 : 512 << shift;
  const hasCompressedRows = compressedShift !== 0;
  const bytes = hasCompressedRows ? 512 << compressedShift : bytesInMemory;
  const extentPages = Math.max(64, (1024 * 1024) / bytesInMemory);
  return bytes > pageBytesMax ? null : { bytes, extentPages, hasCompressedRows };
}

/** Whether the page has only zeros. InnoDB accepts it as valid, and crashes on using it. */
export function isBlank(page: Buffer): boolean {
  return zeros.compare(page, 0, page.length, 0, page.length) === 0;
}

/** Undoes page compression. Returns null if that fails, or if the page is encrypted. */
export function plainPageOf(page: Buffer): Buffer | null {
  const type = page.readUInt16BE(header.type);
  if (encryptedTypes.includes(type)) return null;
  return type === compressedType ? decompressPage(page) : page;
}

/** Whether InnoDB has yet to write the page. The redo log of a clone may hold its content. */
export function isUnwritten(page: Buffer): boolean {
  return zeros.compare(page, header.end, page.length, header.end, page.length) === 0;
}

/** False for a page that cannot be checked: one that is unwritten, encrypted or has no checksum. */
export function isDamagedPage(page: Buffer, number: number, format: PageFormat): boolean {
  const type = page.readUInt16BE(header.type);
  if (encryptedTypes.includes(type) || isUnwritten(page)) return false;
  // A page that was written to the wrong place has a valid checksum.
  if (page.readUInt32BE(header.number) !== number) return true;
  if (format.hasCompressedRows) return !isIntactCompressedRowPage(page);
  const plain = plainPageOf(page);
  return plain === null || !isIntactPage(plain);
}

function isIntactPage(page: Buffer): boolean {
  const trailer = page.length - trailerBytes;
  if (page.readUInt32BE(header.lsn + 4) !== page.readUInt32BE(trailer + 4)) return false;
  const first = page.readUInt32BE(0);
  const second = page.readUInt32BE(trailer);
  const head = page.subarray(header.number, header.unchecked);
  const body = page.subarray(header.end, trailer);
  if (first === second && (first === noChecksum || first === (crc32c(head) ^ crc32c(body)) >>> 0))
    return true;
  return (
    second === fold(page.subarray(0, header.unchecked)) && first === (fold(head) + fold(body)) >>> 0
  );
}

function isIntactCompressedRowPage(page: Buffer): boolean {
  const stored = page.readUInt32BE(0);
  const parts = [
    page.subarray(header.number, header.lsn),
    page.subarray(header.type, header.unchecked),
    page.subarray(header.space),
  ];
  return (
    stored === noChecksum ||
    stored === parts.reduce((sum, part) => sum ^ crc32c(part), 0) >>> 0 ||
    stored === adler32(Buffer.concat(parts))
  );
}

/** The hash of `innodb_checksum_algorithm = innodb`. */
function fold(bytes: Uint8Array): number {
  let hash = 0;
  for (const byte of bytes)
    hash = (((((hash ^ byte ^ 1_653_893_711) << 8) + hash) ^ 1_463_735_687) + byte) | 0;
  return hash >>> 0;
}

/** InnoDB starts the sum at 0, where the standard starts at 1. */
function adler32(bytes: Uint8Array): number {
  let low = 0;
  let high = 0;
  for (const byte of bytes) {
    low += byte;
    high += low;
  }
  return (high % 65_521) * 65_536 + (low % 65_521);
}
