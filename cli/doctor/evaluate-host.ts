import { sizeText } from '../../base/size-text.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import {
  baseMemoryMiB,
  type HostCapacity,
  type NodeSizes,
  openFilesFor,
  redoLogFor,
  sizesFor,
} from '../setup/sizing.ts';
import type { Finding } from './finding.ts';

/** Measurements of a host, before they are evaluated. */
export interface HostFacts extends HostCapacity {
  readonly programVersion: string;
  readonly nodeVersion: string;
  readonly mysql: MySqlFact;
  readonly disk: DiskFact;
  readonly ports: PortsFact;
}

export type MySqlFact =
  | { readonly kind: 'found'; readonly version: string }
  | { readonly kind: 'confined'; readonly version: string; readonly advice: string }
  /** No server is installed, and the first start will download one. */
  | { readonly kind: 'fetchable' }
  | { readonly kind: 'missing'; readonly reason: string };

export interface DiskFact {
  readonly directory: string;
  readonly freeBytes: number;
  /** The file system type of statfs(2). */
  readonly type: number;
  /** The duration of each synced write, or the reason why writing failed. */
  readonly syncsMs: readonly number[] | string;
}

/** The ports of this host's own node. */
export type PortsFact =
  { readonly kind: 'free' | 'used-by-node' } | { readonly kind: 'fault'; readonly reason: string };

/** The resources that the node needs according to its settings. */
export interface HostNeeds extends NodeSizes {
  /** False for a witness. */
  readonly hasServer: boolean;
  readonly diskTimeoutMs: number;
  /** A node refuses to start with less free space. */
  readonly freeBytesMin: number;
}

const mebibyte = 1024 * 1024;
const gibibyte = 1024 * mebibyte;
/** Enough for a small database with its log, and a snapshot for a backup. */
const freeBytesAdvised = 10 * gibibyte;
const syncMsAdvised = 10;

/** File system types of statfs(2) whose data does not survive a reboot, or the container. */
const volatileFileSystems: Readonly<Record<number, string>> = {
  16914836: 'is in memory, so its data is lost when the machine stops',
  2035054128: 'is a container layer, so its data is lost with the container',
};

/** After 9.7, MySQL numbers its versions by year and month, beginning with 26.7. */
const untestedSince = 90_800;
const supportedSince = 80_400;

const sizeChecks = [
  {
    check: 'buffer pool',
    section: 'mysql',
    field: 'bufferPoolMiB',
    harm: 'MySQL uses little of the memory, and reads from disk whatever does not fit',
  },
  {
    check: 'redo log',
    section: 'mysql',
    field: 'redoLogMiB',
    harm: 'it is small for the buffer pool, so heavy writes stall while MySQL flushes pages',
  },
  {
    check: 'sessions',
    section: 'proxy',
    field: 'sessionsMax',
    harm: 'further clients get "Too many connections", although the host could serve them',
  },
] as const;

/** Compares a host's measurements with the needs of its node. Pure. */
export function evaluateHost(facts: HostFacts, needs: HostNeeds): readonly Finding[] {
  return [
    ok('program', `binraft ${facts.programVersion}, Node ${facts.nodeVersion.replace('v', '')}`),
    checkMySql(facts.mysql),
    checkMemory(facts.memoryBytes, needs),
    ...(needs.hasServer ? checkSizes(facts, needs) : []),
    checkOpenFiles(facts.openFilesMax, needs),
    checkSpace(facts.disk, needs),
    checkSyncs(facts.disk.syncsMs, needs),
    checkPorts(facts.ports),
  ];
}

export function ok(check: string, found: string): Finding {
  return { check, verdict: 'ok', found, advice: '' };
}

function checkMySql(mysql: MySqlFact): Finding {
  const check = 'MySQL';
  switch (mysql.kind) {
    case 'found':
      return checkSeries(mysql.version);
    case 'confined':
      return {
        check,
        verdict: 'warning',
        found: `${mysql.version}, confined`,
        advice: [mysql.advice, checkSeries(mysql.version).advice].filter(Boolean).join('. '),
      };
    case 'fetchable':
      return ok(check, 'none yet: the first start fetches one');
    case 'missing':
      return { check, verdict: 'failed', found: 'none that can be used', advice: mysql.reason };
  }
}

function checkSeries(version: string): Finding {
  const number = versionNumber(version);
  if (number >= supportedSince && number < untestedSince) return ok('MySQL', version);
  const advice =
    number < supportedSince
      ? 'MySQL 8.0 has reached its end of life, as have 8.1 to 8.3, and gets no more security fixes. Upgrade to 8.4, and then to 9.7 (docs/operating/upgrade.md)'
      : 'binraft has not been tested with any MySQL after 9.7. Use 9.7 or 8.4 for data that matters (docs/operating/requirements.md)';
  return { check: 'MySQL', verdict: 'warning', found: version, advice };
}

function checkMemory(bytes: number, { bufferPoolMiB }: HostNeeds): Finding {
  const check = 'memory';
  const neededMiB = bufferPoolMiB + baseMemoryMiB;
  const found = sizeText(bytes);
  if (bytes >= neededMiB * mebibyte) return ok(check, found);
  const advice = `a node with this buffer pool takes about ${neededMiB} MiB. When memory runs out, the system kills its MySQL. Add memory, or lower mysql.bufferPoolMiB`;
  return { check, verdict: 'warning', found, advice };
}

/** A size is too small if it is less than half of what `binraft init` would choose. */
function checkSizes(capacity: HostCapacity, sizes: NodeSizes): readonly Finding[] {
  const advised = {
    ...sizesFor(capacity),
    redoLogMiB: redoLogFor(sizes.bufferPoolMiB, capacity.diskBytes),
  };
  return sizeChecks.map(({ check, section, field, harm }) => {
    const size = sizes[field];
    const found = field === 'sessionsMax' ? `${size} per port` : sizeText(size * mebibyte);
    if (2 * size >= advised[field]) return ok(check, found);
    const advice = `${harm}. If the node has this host to itself, set ${section}.${field} to ${advised[field]}, and run \`binraft restart\``;
    return { check, verdict: 'warning', found, advice };
  });
}

function checkOpenFiles(openFilesMax: number | null, { sessionsMax }: HostNeeds): Finding {
  const check = 'open files';
  if (openFilesMax === null) return ok(check, 'unlimited');
  const needed = openFilesFor(sessionsMax);
  const found = `at most ${openFilesMax}`;
  if (openFilesMax >= needed) return ok(check, found);
  const advice = `with ${sessionsMax} sessions on each port a node needs ${needed} open files; with fewer it may refuse connections. Raise the limit (LimitNOFILE= of systemd, ulimit -n of a shell), or lower proxy.sessionsMax`;
  return { check, verdict: 'warning', found, advice };
}

function checkSpace(
  { directory, freeBytes, type }: DiskFact,
  { freeBytesMin }: HostNeeds,
): Finding {
  const check = 'disk space';
  const found = `${sizeText(freeBytes)} free in ${directory}`;
  if (freeBytes < freeBytesMin) {
    const advice = `a node does not start with less than ${sizeText(freeBytesMin)}. Free some space`;
    return { check, verdict: 'failed', found, advice };
  }
  const volatility = volatileFileSystems[type];
  if (volatility !== undefined) {
    const advice = `${directory} ${volatility}. Keep the data of a node on a disk or a volume`;
    return { check, verdict: 'warning', found, advice };
  }
  if (freeBytes >= freeBytesAdvised) return ok(check, found);
  const advice = `plan five times the size of your tables, plus the log. A node with a full disk is offline until space is freed`;
  return { check, verdict: 'warning', found, advice };
}

function checkSyncs(syncsMs: readonly number[] | string, { diskTimeoutMs }: HostNeeds): Finding {
  const check = 'disk sync';
  if (typeof syncsMs === 'string') {
    const advice = `${syncsMs}. Give this user write access, or run this command as the user that runs the node`;
    return { check, verdict: 'failed', found: 'cannot be written', advice };
  }
  const sorted = syncsMs.toSorted((left, right) => left - right);
  const median = sorted[sorted.length >> 1] ?? 0;
  const slowest = sorted.at(-1) ?? 0;
  const found = `${msText(median)} ms, the slowest of ${sorted.length} ${msText(slowest)} ms`;
  if (slowest >= diskTimeoutMs) {
    const advice = `a disk write that takes ${diskTimeoutMs} ms on the primary causes a failover. Use a faster disk`;
    return { check, verdict: 'failed', found, advice };
  }
  if (median <= syncMsAdvised) return ok(check, found);
  const advice = `every commit waits for a sync on a majority of the nodes. Use a disk that syncs within ${syncMsAdvised} ms, such as an SSD`;
  return { check, verdict: 'warning', found, advice };
}

function checkPorts(ports: PortsFact): Finding {
  const check = 'own ports';
  switch (ports.kind) {
    case 'free':
      return ok(check, 'free');
    case 'used-by-node':
      return ok(check, 'in use by the running node');
    case 'fault':
      return { check, verdict: 'failed', found: 'cannot be used', advice: ports.reason };
  }
}

function msText(ms: number): string {
  return ms < 10 ? ms.toFixed(1) : ms.toFixed(0);
}
