/** A position in one server's binlog. It has no meaning on another server. */
export interface BinlogPosition {
  readonly file: string;
  readonly offset: bigint;
}

/**
 * Negative if `left` is before `right`, and 0 if they are equal. Files are ordered by their
 * numbers.
 */
export function comparePositions(left: BinlogPosition, right: BinlogPosition): number {
  const files = fileNumber(left) - fileNumber(right);
  return files === 0 ? Number(left.offset - right.offset) : files;
}

function fileNumber({ file }: BinlogPosition): number {
  return Number(file.slice(file.lastIndexOf('.') + 1));
}
