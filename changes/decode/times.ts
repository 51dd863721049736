// Dates and times as MySQL prints them. The layouts are in its manual of internals, "Date and Time
// Data Type Representation". `digits` is the number of digits after the second.

export function fractionBytes(digits: number): number {
  return (digits + 1) >> 1;
}

export function dateText(bytes: Buffer, at: number): string {
  const packed = bytes.readUIntLE(at, 3);
  return dayText(packed >> 9, (packed >> 5) & 15, packed & 31);
}

export function datetimeText(bytes: Buffer, at: number, digits: number): string {
  const packed = bytes.readUIntBE(at, 5) - 2 ** 39;
  return packedDatetimeText(packed) + storedFraction(bytes, at + 5, digits);
}

/** In UTC. */
export function timestampText(bytes: Buffer, at: number, digits: number): string {
  const seconds = bytes.readUInt32BE(at);
  const fraction = storedFraction(bytes, at + 4, digits);
  if (seconds === 0) return `0000-00-00 00:00:00${fraction}`;
  const iso = new Date(seconds * 1000).toISOString();
  return `${iso.slice(0, 10)} ${iso.slice(11, 19)}${fraction}`;
}

/** The time and its fraction form one signed number. */
export function timeText(bytes: Buffer, at: number, digits: number): string {
  const width = fractionBytes(digits);
  const unit = 256 ** width;
  const signed = bytes.readUIntBE(at, 3 + width) - 2 ** 23 * unit;
  const size = Math.abs(signed);
  const time = packedTimeText(Math.floor(size / unit)) + fractionText(size % unit, digits);
  return signed < 0 ? `-${time}` : time;
}

/** 17 bits of year and month, 5 of the day, and 17 of the time. */
export function packedDatetimeText(packed: number): string {
  const day = Math.floor(packed / 2 ** 17);
  const month = day >> 5;
  const date = dayText(Math.floor(month / 13), month % 13, day & 31);
  return `${date} ${packedTimeText(packed % 2 ** 17)}`;
}

/** The hours, 6 bits of minutes, and 6 of seconds. */
export function packedTimeText(packed: number): string {
  return `${two(packed >> 12)}:${two((packed >> 6) & 63)}:${two(packed & 63)}`;
}

export function fractionText(fraction: number, digits: number): string {
  if (digits === 0) return '';
  const stored = String(fraction).padStart(2 * fractionBytes(digits), '0');
  return `.${stored.slice(0, digits)}`;
}

function storedFraction(bytes: Buffer, at: number, digits: number): string {
  return digits === 0 ? '' : fractionText(bytes.readUIntBE(at, fractionBytes(digits)), digits);
}

function dayText(year: number, month: number, day: number): string {
  return `${String(year).padStart(4, '0')}-${two(month)}-${two(day)}`;
}

function two(value: number): string {
  return value < 10 ? `0${value}` : `${value}`;
}
