// Cuts and counts encoded records. Pure.

export const newline = 0x0a;

/** Quotes inside a JSON string are escaped, so no text of a client can match this. */
const laterPart = /,"part":(?!1,)/;

/** The lines at the start of `lines` that fit into `bytesMax`. There may be none. */
export function linesWithin(lines: Buffer, bytesMax: number): Buffer {
  const head = lines.subarray(0, Math.max(0, bytesMax));
  return head.subarray(0, head.lastIndexOf(newline) + 1);
}

/** Like `linesWithin`, but a first line that is too long is returned alone. */
export function nextLines(lines: Buffer, bytesMax: number): Buffer {
  return linesWithin(lines, Math.max(bytesMax, lines.indexOf(newline) + 1));
}

/** The number of records of which `lines` has any line. A long statement has several. */
export function recordCount(lines: string): number {
  const all = lines.split('\n').slice(0, -1);
  return all.filter((line, index) => index === 0 || !laterPart.test(line)).length;
}
