import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { socketsIn } from '../../../base/tcp-table.ts';

/** The id and the process id of each node. The process id is null while the node is down. */
type NodePids = readonly (readonly [id: string, pid: number | null])[];

/** After a scan, the thread is left alone for this many times as long as the scan took. */
const restFactor = 3;

/**
 * Finds the node that opened a loopback connection, from the kernel's table of connections and the
 * nodes' open files. A scan blocks the thread that also forwards heartbeats, and a partition causes
 * many reconnections, so all waiting lookups share one scan.
 */
export class ConnectionOwners {
  readonly #pids: () => NodePids;
  #nextScan: Promise<ReadonlyMap<string, string>> | null = null;
  #restUntilMs = 0;

  constructor(pids: () => NodePids) {
    this.#pids = pids;
  }

  /** Null if no node has a socket with these ports. */
  async ownerOf(localPort: number, remotePort: number): Promise<string | null> {
    const key = `${localPort} ${remotePort}`;
    // The kernel's table can skip a connection if it changes while it is read.
    return (await this.#scan()).get(key) ?? (await this.#scan()).get(key) ?? null;
  }

  #scan(): Promise<ReadonlyMap<string, string>> {
    this.#nextScan ??= delay(Math.max(0, this.#restUntilMs - performance.now())).then(() => {
      const startedMs = performance.now();
      const owners = readOwners(this.#pids());
      this.#restUntilMs = performance.now() + restFactor * (performance.now() - startedMs);
      this.#nextScan = null;
      return owners;
    });
    return this.#nextScan;
  }
}

function readOwners(pids: NodePids): ReadonlyMap<string, string> {
  const byFile = new Map(
    pids.flatMap(([id, pid]) =>
      pid === null ? [] : openFilesOf(pid).map((file) => [file, id] as const),
    ),
  );
  const owners = new Map<string, string>();
  const table = readFileSync('/proc/net/tcp', 'latin1');
  for (const { localPort, remotePort, inode } of socketsIn(table, 'all')) {
    const id = byFile.get(`socket:[${inode}]`);
    if (id !== undefined) owners.set(`${localPort} ${remotePort}`, id);
  }
  return owners;
}

function openFilesOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/fd`).map((fd) => linkOf(pid, fd));
  } catch {
    return [];
  }
}

function linkOf(pid: number, fd: string): string {
  try {
    return readlinkSync(`/proc/${pid}/fd/${fd}`);
  } catch {
    return '';
  }
}
