// Numbers as text. MySQL's source has the formats: `decimal2bin` and `my_gcvt`.

/** Bytes for a group of 0 to 9 digits. */
const groupBytes: readonly number[] = [0, 1, 1, 2, 2, 3, 3, 4, 4, 4];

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
export function decimalText(bytes: Buffer, start: number, shape: DecimalShape): string {
  const inverted = (bytes[start] ?? 0) & 0x80 ? 0 : 0xff;
  let at = start;
  const group = (digits: number): number => {
    let value = 0;
    for (const end = at + (groupBytes[digits] ?? 0); at < end; at += 1)
      value = value * 256 + ((bytes[at] ?? 0) ^ inverted ^ (at === start ? 0x80 : 0));
    return value;
  };
  const wholeDigits = shape.precision - shape.scale;
  let text = String(group(wholeDigits % 9));
  for (let left = wholeDigits; left >= 9; left -= 9)
    text = text === '0' ? String(group(9)) : text + String(group(9)).padStart(9, '0');
  if (shape.scale > 0) text += '.';
  for (let left = shape.scale; left > 0; left -= 9) {
    const digits = Math.min(left, 9);
    text += String(group(digits)).padStart(digits, '0');
  }
  return inverted === 0 ? text : `-${text}`;
}

/** Most values fit into 32 bits, which need no BigInt. */
export function bigintText(bytes: Buffer, at: number, isUnsigned: boolean): string {
  if (bytes.readUInt32LE(at + 4) === 0) return String(bytes.readUInt32LE(at));
  return String(isUnsigned ? bytes.readBigUInt64LE(at) : bytes.readBigInt64LE(at));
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
