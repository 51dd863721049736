import type { Duplex } from 'node:stream';
import { PageDamagedError } from '../../../mysql-bridge/server/copy/file-sum.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../../mysql-bridge/server/copy/snapshot-manifest.ts';
import type {
  CopyTask,
  PeerSource,
} from '../../../mysql-bridge/storage/snapshot/snapshot-storage.ts';
import { SnapshotDamagedError } from '../../../raft/errors.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { MysqldHost, ServerClone } from './mysqld-host.ts';

/** Copies and transfers take this many steps, and may fail after each. */
export const pieces = 8;

/** The data of each snapshot. Nodes pass manifests on as the same objects. */
const contents = new WeakMap<SnapshotManifest, ServerClone>();

interface Copier {
  readonly process: SimProcess;
  readonly mysqld: MysqldHost;
  readonly pieceMs: number;
}

/** A simulated tunnel delivers the donor's current server instead of bytes. */
export interface TunnelAnswer {
  readonly life: SimProcess;
  readonly clone: ServerClone;
}

/** Replaces `writeCopy`. A copy is one file with a byte for each chunk. */
export async function copyServer(
  { head, source, signal, confirm, onProgress }: CopyTask,
  copier: Copier,
): Promise<{ readonly manifest: SnapshotManifest; readonly clone: ServerClone }> {
  onProgress('copying', 0);
  const clone = await (source.kind === 'own'
    ? cloneOwn(copier, signal)
    : clonePeer(source, copier, signal));
  if (clone.flaws.isDamaged) throw new PageDamagedError({ file: 'ibdata1', page: 7 });
  const files = [{ path: 'ibdata1', bytes: pieces, crc32: 0 }];
  const tookMs = pieces * copier.pieceMs;
  const manifest = { ...head, tookMs, reachesAtMost: await confirm(), rootPassword: '', files };
  contents.set(manifest, clone);
  return { manifest, clone };
}

async function cloneOwn({ process, mysqld, pieceMs }: Copier, signal: AbortSignal) {
  const life = mysqld.process;
  await process.clock.delay(pieces * pieceMs, { signal });
  if (!mysqld.isReady || mysqld.process !== life) throw new Error('Lost connection');
  return mysqld.clone();
}

async function clonePeer(source: PeerSource, { process, pieceMs }: Copier, signal: AbortSignal) {
  const ask = async () =>
    (await source.openTunnel({} as Duplex, signal)) as unknown as TunnelAnswer;
  const first = await ask();
  await process.clock.delay(pieces * pieceMs, { signal });
  const last = await ask();
  if (last.life !== first.life) throw new Error('Lost connection');
  return last.clone;
}

/** A process that dies meanwhile changes nothing, and never goes on. */
export async function writeDurably(process: SimProcess, change: () => void): Promise<void> {
  await process.clock.delay(5);
  if (process.act()) change();
  else await new Promise(() => undefined);
}

/** For checkers, which read no files. */
export function contentOf(manifest: SnapshotManifest): ServerClone | undefined {
  return contents.get(manifest);
}

/** Reads a snapshot whole, as for a new data directory. */
export async function cloneIn(copy: SnapshotCopy): Promise<ServerClone> {
  const clone = contents.get(copy.manifest);
  const isWhole = (await Array.fromAsync(copy.read(0, 0))).length === pieces;
  if (clone === undefined || !isWhole)
    throw new SnapshotDamagedError(copy.manifest.index, 'ibdata1');
  return clone;
}
