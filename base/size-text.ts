const mebibyte = 1024 * 1024;
const gibibyte = 1024 * mebibyte;

/** A size for people to read: `12 MiB`, `3.5 GiB`, `74 GiB`. */
export function sizeText(bytes: number): string {
  if (bytes < gibibyte) return `${Math.floor(bytes / mebibyte)} MiB`;
  return `${(bytes / gibibyte).toFixed(bytes < 10 * gibibyte ? 1 : 0)} GiB`;
}
