import { readFile } from 'node:fs/promises';
import { endianness } from 'node:os';

// The kernel's table of TCP connections.

/** The rows of `/proc/net/tcp` and `tcp6`. Other systems have none. Never rejects. */
export async function readTcpTable(): Promise<string> {
  const tables = await Promise.all(
    ['/proc/net/tcp', '/proc/net/tcp6'].map((path) => readFile(path, 'latin1').catch(() => '')),
  );
  return tables.join('');
}

/** The kernel prints an address as 32-bit words in the machine's byte order. */
export function addressInTable(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
}
