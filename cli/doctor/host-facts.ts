import {
  closeSync,
  existsSync,
  fdatasyncSync,
  openSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { spaceOf } from '../../base/disk-space.ts';
import { messageOf } from '../../base/errors.ts';
import { usableMemoryBytes } from '../../base/memory-limit.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { isWitness } from '../../node/config/own-member.ts';
import { freeBytesMin } from '../../node/directory/data-directory.ts';
import { checkPortsFree, portsOf } from '../../node/ports.ts';
import { packageVersion } from '../../node/version.ts';
import { findPresentMySql } from '../find-mysql/locate-mysql.ts';
import { confinementAdvice, confinementOf } from '../find-mysql/packaged-server.ts';
import { type HostCapacity, sizesOf } from '../setup/sizing.ts';
import type { DiskFact, HostFacts, HostNeeds, MySqlFact, PortsFact } from './evaluate-host.ts';

const syncsMax = 30;
const syncsMsMax = 2000;
const blockBytes = 4096;

export function needsOf(config: NodeConfig, capacity: HostCapacity): HostNeeds {
  const { diskTimeoutMs } = config.mysql;
  return {
    ...sizesOf(config, capacity),
    hasServer: !isWitness(config),
    diskTimeoutMs,
    freeBytesMin,
  };
}

/** The limits of this host that decide how large a node with this data directory can be. */
export function readCapacity(dataDirectory: string): HostCapacity {
  const { totalBytes } = spaceOf(statfsSync(nearestExisting(dataDirectory)));
  return {
    memoryBytes: usableMemoryBytes(),
    diskBytes: totalBytes,
    openFilesMax: readOpenFilesMax(),
  };
}

/** Measures this machine for a node, and leaves no files behind. Never rejects. */
export async function readHostFacts(
  config: NodeConfig,
  { clock, isRunning }: { readonly clock: Clock; readonly isRunning: boolean },
): Promise<HostFacts> {
  return {
    programVersion: packageVersion,
    nodeVersion: process.version,
    mysql: await readMySql(config.mysql.mysqld),
    disk: readDisk(config.dataDirectory, clock),
    ...readCapacity(config.dataDirectory),
    ports: isRunning ? { kind: 'used-by-node' } : await readPorts(config),
  };
}

async function readMySql(mysqld: string): Promise<MySqlFact> {
  try {
    const found = await findPresentMySql(mysqld);
    if (found === null) return { kind: 'fetchable' };
    const { version } = found;
    const confinement = await confinementOf(mysqld);
    if (confinement === null) return { kind: 'found', version };
    return { kind: 'confined', version, advice: `${confinement}. ${confinementAdvice}` };
  } catch (thrown) {
    return { kind: 'missing', reason: messageOf(thrown) };
  }
}

/** The directory itself or, if it does not exist yet, its nearest existing ancestor. */
export function nearestExisting(directory: string): string {
  return existsSync(directory) ? directory : nearestExisting(dirname(directory));
}

function readDisk(dataDirectory: string, clock: Clock): DiskFact {
  const directory = nearestExisting(dataDirectory);
  const disk = statfsSync(directory);
  return {
    directory,
    freeBytes: spaceOf(disk).freeBytes,
    type: disk.type,
    syncsMs: timeSyncs(directory, clock),
  };
}

/** Times synced appends to a growing file, which is how the log writes. */
function timeSyncs(directory: string, clock: Clock): readonly number[] | string {
  const path = join(directory, `.binraft-doctor-${process.pid}`);
  try {
    const file = openSync(path, 'wx', 0o600);
    try {
      const block = Buffer.alloc(blockBytes, 'binraft');
      const begunMs = clock.monotonicMs();
      const syncsMs: number[] = [];
      while (syncsMs.length < syncsMax && clock.monotonicMs() - begunMs < syncsMsMax) {
        const beforeMs = clock.monotonicMs();
        writeSync(file, block);
        fdatasyncSync(file);
        syncsMs.push(clock.monotonicMs() - beforeMs);
      }
      return syncsMs;
    } finally {
      closeSync(file);
      rmSync(path);
    }
  } catch (thrown) {
    return messageOf(thrown);
  }
}

/** Node raises its own limit as far as it may, and its MySQL gets the same. */
function readOpenFilesMax(): number | null {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8');
    const [, soft] = /^Max open files +(\d+)/m.exec(limits) ?? [];
    return soft === undefined ? null : Number(soft);
  } catch {
    return null;
  }
}

async function readPorts(config: NodeConfig): Promise<PortsFact> {
  const { port, adminPort } = config.mysql;
  const ofServer = [
    { port, purpose: 'mysqld' },
    { port: adminPort, purpose: 'reserved connections to mysqld' },
  ];
  try {
    await checkPortsFree(config.listen.host, portsOf(config));
    await checkPortsFree('127.0.0.1', ofServer);
    return { kind: 'free' };
  } catch (thrown) {
    return { kind: 'fault', reason: messageOf(thrown) };
  }
}
