import type { JsonBytes } from '../../../base/json-bytes.ts';

// Numbers as text. MySQL's source has the formats: `decimal2bin` and `my_gcvt`.

/** Bytes for a group of 0 to 9 digits. */
const groupBytes: readonly number[] = [0, 1, 1, 2, 2, 3, 3, 4, 4, 4];

const minus = 0x2d;
const decimalPoint = 0x2e;

export interface DecimalShape {
  readonly precision: number;
  readonly scale: number;
}

export function decimalBytes({ precision, scale }: DecimalShape): number {
  const bytesOf = (digits: number): number =>
    4 * Math.floor(digits / 9) + (groupBytes[digits % 9] ?? 0);
  return bytesOf(precision - scale) + bytesOf(scale);
}

/**
 * Groups of nine digits, big-endian, with the shorter groups outermost. The first bit is set for a
 * positive number, and a negative number has all of its bits inverted.
 */
export function writeDecimal(
  out: JsonBytes,
  bytes: Buffer,
  start: number,
  { precision, scale }: DecimalShape,
): void {
  const inverted = (bytes[start] ?? 0) & 0x80 ? 0 : 0xff;
  if (inverted !== 0) out.byte(minus);
  let at = start;
  const group = (digits: number): number => {
    let value = 0;
    for (const end = at + (groupBytes[digits] ?? 0); at < end; at += 1)
      value = (value << 8) | ((bytes[at] ?? 0) ^ inverted ^ (at === start ? 0x80 : 0));
    return value;
  };
  let left = precision - scale;
  let first = group(left % 9);
  for (; first === 0 && left >= 9; left -= 9) first = group(9);
  out.integer(first);
  for (; left >= 9; left -= 9) out.digits(group(9), 9);
  if (scale > 0) out.byte(decimalPoint);
  for (left = scale; left > 0; left -= 9) out.digits(group(Math.min(left, 9)), Math.min(left, 9));
}

/** Most values fit into 32 bits, which need no BigInt. */
export function writeBigint(out: JsonBytes, bytes: Buffer, at: number, isUnsigned: boolean): void {
  if (bytes.readUInt32LE(at + 4) === 0) out.integer(bytes.readUInt32LE(at));
  else out.ascii(String(isUnsigned ? bytes.readBigUInt64LE(at) : bytes.readBigInt64LE(at)));
}

/** The shortest JSON number that reads back as this DOUBLE. */
export function doubleText(value: number): string {
  return Object.is(value, -0) ? '-0' : String(value);
}

/** A short JSON number that reads back as this FLOAT: 0.1, not 0.10000000149011612. */
export function floatText(value: number): string {
  for (let digits = 6; digits <= 9 && value !== 0; digits += 1) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === value) return String(rounded);
  }
  return doubleText(value);
}

/** A double inside a JSON document, as MySQL prints it. */
export function jsonDoubleText(value: number): string {
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  const [mantissa = '', exponent = ''] = Math.abs(value).toExponential().split('e');
  const digits = mantissa.replace('.', '');
  const point = Number(exponent) + 1;
  if (point < -14 || (point > 15 && digits.length <= point))
    return `${sign}${mantissa}e${point - 1}`;
  if (point <= 0) return `${sign}0.${'0'.repeat(-point)}${digits}`;
  return `${sign}${digits.slice(0, point).padEnd(point, '0')}.${digits.slice(point) || '0'}`;
}
