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

export interface TcpSocket {
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** The retransmissions and probes that the other host has not answered. */
  readonly attempts: number;
  /** It is '0' for a socket that no process has open. */
  readonly inode: string;
}

/** A row from its local port to its inode; see proc(5). The condition begins at the state. */
function rowPattern(condition: string): RegExp {
  const fields = String.raw`\w\w \S+ \S+ (\w{8}) +\d+ +(\d+) (\d+) `;
  return new RegExp(String.raw`:(\w{4}) (\w+):(\w{4}) ${condition}${fields}`, 'g');
}

/** The patterns do the selecting, so that thousands of other rows cost no allocation. */
const rowPatterns = {
  all: rowPattern(''),
  listening: rowPattern('(?=0A)'),
  halfOpen: rowPattern('(?=03)'),
  unanswered: rowPattern(String.raw`(?!\w\w \S+ \S+ 0{8} +\d+ +0 )`),
} as const;

export function socketsIn(table: string, which: keyof typeof rowPatterns): readonly TcpSocket[] {
  return Array.from(
    table.matchAll(rowPatterns[which]),
    ([, localPort, address = '', remotePort, retransmissions, probes, inode = '']) => ({
      localPort: Number(`0x${localPort}`),
      remoteAddress: addressOf(address),
      remotePort: Number(`0x${remotePort}`),
      attempts: Number(`0x${retransmissions}`) + Number(probes),
      inode,
    }),
  );
}

/** The kernel prints an address as 32-bit words in the machine's byte order. */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
}
