import { utf8 } from './bytes.ts';
import { crc32 } from './crc32.ts';

/** One line of JSON, and its CRC-32 on a second line. */
export function encodeChecked(value: unknown): string {
  const json = JSON.stringify(value);
  return `${json}\n${crc32(utf8(json))}\n`;
}

/** Throws on whatever `encodeChecked` did not write. */
export function decodeChecked(text: string): unknown {
  const [json = '', checksum = ''] = text.split('\n');
  if (String(crc32(utf8(json))) !== checksum) throw new Error('its checksum does not match');
  return JSON.parse(json);
}
