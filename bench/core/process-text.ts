/**
 * Numbers of `/proc/<pid>/stat` and `/proc/<pid>/io` (proc(5)), which count from the start of the
 * process.
 */
export interface ProcessWork {
  /** User and kernel time together. */
  readonly cpuTicks: number;
  /** The bytes that the process caused to be written to disk, in whole pages. */
  readonly diskBytes: number;
  /** The bytes passed to write(2) and similar calls, for both files and sockets. */
  readonly writtenBytes: number;
}

const userTicksField = 13;
const kernelTicksField = 14;

/** Returns null if a text does not have the format of proc(5). */
export function parseProcessWork(stat: string, io: string): ProcessWork | null {
  // The second field is the program's name in brackets, and may hold anything, brackets too.
  const afterName = stat
    .slice(stat.lastIndexOf(')') + 1)
    .trim()
    .split(' ');
  const field = (number: number): number => Number(afterName[number - 2] ?? Number.NaN);
  const line = (name: string): number =>
    Number(new RegExp(`^${name}: (\\d+)$`, 'm').exec(io)?.[1] ?? Number.NaN);
  const work = {
    cpuTicks: field(userTicksField) + field(kernelTicksField),
    diskBytes: line('write_bytes'),
    writtenBytes: line('wchar'),
  };
  return Object.values(work).every(Number.isSafeInteger) ? work : null;
}
