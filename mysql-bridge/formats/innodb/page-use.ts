import { type PageFormat, plainPageOf } from './innodb-page.ts';

// Which pages of an InnoDB tablespace are in use. With pages of N bytes, every Nth page is a
// descriptor page, which has a bitmap for each extent of the N pages that begin with it.

/** Offsets in the first page. No page from the free limit on has ever been handed out. */
const spaceHeader = { space: 38, freeLimit: 50 } as const;
const descriptorsOffset = 150;
/** Offsets in the descriptor of an extent. Of the two bits of a page, the first says "free". */
const descriptor = { state: 20, bitmap: 24 } as const;
export const pagesPerByte = 4;
/** Lower states mean that the extent is not initialised, or is free. */
const firstUsedState = 2;
const systemSpace = 0;
/**
 * Before MySQL 8.0.20, these extents of the system tablespace were the doublewrite buffer. They
 * keep its last copies of other pages through every upgrade, and are empty in newer servers.
 */
const doublewriteExtents: readonly number[] = [1, 2];

export function spaceIdOf(firstPage: Buffer): number {
  return firstPage.readUInt32BE(spaceHeader.space);
}

/** The first of the pages that a byte of a descriptor page stands for; null outside a bitmap. */
export function firstPageOfByte(
  descriptorPage: number,
  offset: number,
  extentPages: number,
): number | null {
  const descriptorBytes = descriptor.bitmap + extentPages / pagesPerByte;
  const extent = Math.floor((offset - descriptorsOffset) / descriptorBytes);
  const byte = ((offset - descriptorsOffset) % descriptorBytes) - descriptor.bitmap;
  return byte < 0 ? null : descriptorPage + extent * extentPages + byte * pagesPerByte;
}

export class PageUse {
  readonly space: number;
  readonly #format: PageFormat;
  readonly #freeLimit: number;
  /** The latest descriptor page. Its content is null if it is encrypted. */
  #descriptors: { readonly number: number; readonly page: Buffer | null } | null = null;

  constructor(firstPage: Buffer, format: PageFormat) {
    this.space = spaceIdOf(firstPage);
    this.#format = format;
    this.#freeLimit = firstPage.readUInt32BE(spaceHeader.freeLimit);
  }

  descriptorPageOf(number: number): number {
    return number - (number % this.#format.bytes);
  }

  /** Keeps a copy of the page if it is a descriptor page. */
  observe(page: Buffer, number: number): void {
    if (number === this.descriptorPageOf(number))
      this.#descriptors = { number, page: plainPageOf(Buffer.from(page)) };
  }

  /** Whether the page is reserved, so that InnoDB never reads it as a page of this tablespace. */
  isDoublewrite(number: number): boolean {
    const extent = Math.floor(number / this.#format.extentPages);
    return this.space === systemSpace && doublewriteExtents.includes(extent);
  }

  /** False also if the descriptor page is not the one that was observed last. */
  isInUse(number: number): boolean {
    const { extentPages } = this.#format;
    const first = this.descriptorPageOf(number);
    if (number >= this.#freeLimit) return false;
    if (number === first) return true;
    const page = this.#descriptors?.number === first ? this.#descriptors.page : null;
    const extent = Math.floor(number / extentPages);
    if (page === null || this.isDoublewrite(number)) return false;
    const descriptorBytes = descriptor.bitmap + extentPages / pagesPerByte;
    const at = descriptorsOffset + (extent - first / extentPages) * descriptorBytes;
    const bit = 2 * (number % extentPages);
    const isFree = ((page.readUInt8(at + descriptor.bitmap + (bit >> 3)) >> (bit & 7)) & 1) === 1;
    return page.readUInt32BE(at + descriptor.state) >= firstUsedState && !isFree;
  }

  /** The pages in use from `number` on, up to and including the next descriptor page. */
  usedFrom(number: number): readonly number[] {
    const end = Math.min(this.#freeLimit, this.descriptorPageOf(number) + this.#format.bytes + 1);
    const pages = Array.from({ length: Math.max(0, end - number) }, (_, at) => number + at);
    return pages.filter((page) => this.isInUse(page));
  }
}
