const backslash = 0x5c;

/**
 * Returns the offset of the next unescaped quote in an SQL literal that continues at `from`. If
 * there is none, returns `bytes.length`, or one more if the first byte of the next chunk is
 * escaped. Most bytes of a dump are quoted, and a native search is three times as fast as a loop.
 */
export function closingQuoteAt(
  bytes: Uint8Array,
  from: number,
  { quote, hasEscapes }: { readonly quote: number; readonly hasEscapes: boolean },
): number {
  let at = from;
  while (at <= bytes.length) {
    const found = bytes.indexOf(quote, at);
    const stop = found === -1 ? bytes.length : found;
    let backslashes = 0;
    while (hasEscapes && stop - backslashes > at && bytes[stop - backslashes - 1] === backslash)
      backslashes += 1;
    if (backslashes % 2 === 0) return stop;
    at = stop + 1;
  }
  return at;
}
