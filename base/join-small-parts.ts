/** A larger part costs more to copy than a system call of its own. */
const copiedBytesMax = 64 * 1024;

/** Joins each run of small parts into one. Large parts are not copied. */
export function joinSmallParts(parts: readonly Uint8Array[]): Uint8Array[] {
  const joined: Uint8Array[] = [];
  let from = 0;
  for (const [at, part] of parts.entries()) {
    if (part.length <= copiedBytesMax) continue;
    if (from < at) joined.push(Buffer.concat(parts.slice(from, at)));
    joined.push(part);
    from = at + 1;
  }
  if (from < parts.length) joined.push(Buffer.concat(parts.slice(from)));
  return joined;
}
