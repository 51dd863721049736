const mebibyte = 1024 * 1024;
const gibibyte = 1024 * mebibyte;

/** A size for people to read: `12 MiB`, `3.5 GiB`. */
export function sizeText(bytes: number): string {
  return bytes < gibibyte
    ? `${Math.floor(bytes / mebibyte)} MiB`
    : `${(bytes / gibibyte).toFixed(1)} GiB`;
}
