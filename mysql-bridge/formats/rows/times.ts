import type { JsonBytes } from '../../../base/json-bytes.ts';

// Writes dates and times as MySQL prints them, without quotes. The layouts are in its manual of
// internals, "Date and Time Data Type Representation". `digits` is the number of digits after the
// second.

const dash = 0x2d;
const colon = 0x3a;
const space = 0x20;
const point = 0x2e;

export function fractionBytes(digits: number): number {
  return (digits + 1) >> 1;
}

export function writeDate(out: JsonBytes, bytes: Buffer, at: number): void {
  const packed = bytes.readUIntLE(at, 3);
  writeDay(out, packed >> 9, (packed >> 5) & 15, packed & 31);
}

export function writeDatetime(out: JsonBytes, bytes: Buffer, at: number, digits: number): void {
  // The first of the 40 bits is always set.
  const high = bytes.readUIntBE(at, 3) & 0x7f_ffff;
  writePackedDay(out, high >> 1);
  out.byte(space);
  writePackedTime(out, ((high & 1) << 16) | bytes.readUInt16BE(at + 3));
  writeStoredFraction(out, bytes, at + 5, digits);
}

/** Writes the value in UTC. */
export function writeTimestamp(out: JsonBytes, bytes: Buffer, at: number, digits: number): void {
  const seconds = bytes.readUInt32BE(at);
  const date = new Date(seconds * 1000);
  if (seconds === 0) writeDay(out, 0, 0, 0);
  else writeDay(out, date.getUTCFullYear(), date.getUTCMonth() + 1, date.getUTCDate());
  out.byte(space);
  writeClock(out, Math.floor(seconds / 3600) % 24, Math.floor(seconds / 60) % 60, seconds % 60);
  writeStoredFraction(out, bytes, at + 4, digits);
}

/** The time and its fraction form one signed number. */
export function writeTime(out: JsonBytes, bytes: Buffer, at: number, digits: number): void {
  const width = fractionBytes(digits);
  const unit = 256 ** width;
  const signed = bytes.readUIntBE(at, 3 + width) - 2 ** 23 * unit;
  const size = Math.abs(signed);
  if (signed < 0) out.byte(dash);
  writePackedTime(out, Math.floor(size / unit));
  writeFraction(out, size % unit, digits);
}

/** 17 bits of year and month, and 5 of the day. */
export function writePackedDay(out: JsonBytes, packed: number): void {
  const month = packed >> 5;
  writeDay(out, Math.floor(month / 13), month % 13, packed & 31);
}

/** The hours, 6 bits of minutes, and 6 of seconds. */
export function writePackedTime(out: JsonBytes, packed: number): void {
  writeClock(out, packed >> 12, (packed >> 6) & 63, packed & 63);
}

/** MySQL stores an even number of digits. */
export function writeFraction(out: JsonBytes, fraction: number, digits: number): void {
  if (digits === 0) return;
  out.byte(point);
  out.digits(digits % 2 === 0 ? fraction : Math.floor(fraction / 10), digits);
}

function writeStoredFraction(out: JsonBytes, bytes: Buffer, at: number, digits: number): void {
  if (digits > 0) writeFraction(out, bytes.readUIntBE(at, fractionBytes(digits)), digits);
}

function writeDay(out: JsonBytes, year: number, month: number, day: number): void {
  out.digits(year, 4);
  out.byte(dash);
  out.digits(month, 2);
  out.byte(dash);
  out.digits(day, 2);
}

function writeClock(out: JsonBytes, hours: number, minutes: number, seconds: number): void {
  out.digits(hours, hours < 100 ? 2 : 3);
  out.byte(colon);
  out.digits(minutes, 2);
  out.byte(colon);
  out.digits(seconds, 2);
}
