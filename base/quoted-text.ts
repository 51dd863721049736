const backslash = 0x5c;

/**
 * Where a quoted text of SQL ends that goes on at `from`: the place of the next quote that no
 * backslash escapes. Without one `bytes.length`, or one more if the byte behind them is escaped.
 * Most bytes of a dump are quoted, and a native search is three times as fast as a loop.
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
    let marks = 0;
    while (hasEscapes && stop - marks > at && bytes[stop - marks - 1] === backslash) marks += 1;
    if (marks % 2 === 0) return stop;
    at = stop + 1;
  }
  return at;
}
