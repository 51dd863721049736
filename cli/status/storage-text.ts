import { sizeText } from '../../base/size-text.ts';
import { fineSpanText } from '../../base/span-text.ts';
import { ageOf, agoText } from '../../base/wall-time.ts';
import { joinReaders } from '../../mysql-bridge/storage/snapshot/core/log-holds.ts';
import type { ReaderPosition } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { backupLeaseMs } from '../../node/cluster/backup-leases.ts';
import { newestBackups } from '../../node/cluster/status/backup-status.ts';
import type { ClusterStatus, NodeStatus } from '../../node/cluster/status/node-status.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { transferText } from '../../node/cluster/status/transfer-text.ts';
import { wrap } from '../text/status-text.ts';
import type { Cell } from '../text/table.ts';
import { renderTable } from '../text/table.ts';

/** The disk usage of each node, and who retains and reads the log. Empty if no node reports it. */
export function renderStorage(
  cluster: ClusterStatus,
  options: { readonly colours: boolean; readonly nowMs: number },
): string {
  const statuses = reachedOf(cluster);
  const rows = statuses.flatMap((status) => rowOf(status, options.nowMs));
  if (rows.length === 0) return '';
  const headers = ['node', 'data', 'log', 'log from', 'snapshots', 'newest', 'free', 'full in'];
  const readers = joinReaders(
    statuses.flatMap(({ snapshots }) => snapshots?.readers ?? []),
    // The nodes decide when a reader is forgotten, and this host's clock may be wrong.
    { nowMs: options.nowMs, confirmedMs: null },
  );
  const commitIndex = Math.max(...statuses.map(({ raft }) => raft.commitIndex));
  const lines = [
    ...holdLines(statuses),
    ...statuses.flatMap((status) => copyLines(status, options.nowMs)),
    ...runningBackupLines(statuses),
    ...readers.map((reader) => readerLine(reader, commitIndex, options.nowMs)),
  ];
  return [renderTable(headers, rows, options), ...lines.flatMap((line) => wrap(line, '  '))].join(
    '\n',
  );
}

function rowOf({ node, disk, raft, snapshots }: NodeStatus, nowMs: number): Cell[][] {
  if (!disk) return [];
  const held = snapshots?.held ?? [];
  const newest = held.at(-1);
  const bytes = held.reduce((sum, one) => sum + one.bytes, 0);
  const ageMs = newest && ageOf(newest.takenAt, nowMs);
  const age = typeof ageMs === 'number' ? fineSpanText(ageMs) : 'unknown';
  const copies = newest === undefined ? ['0', '-'] : [`${held.length}, ${sizeText(bytes)}`, age];
  const full = disk.fullInHours === null ? '-' : fineSpanText(disk.fullInHours * 3_600_000);
  const sizes = [disk.mysqlBytes, disk.logBytes].map(sizeText);
  return [[node, ...sizes, String(raft.firstIndex), ...copies, sizeText(disk.freeBytes), full]];
}

function holdLines(statuses: readonly NodeStatus[]): string[] {
  return [...Map.groupBy(statuses, ({ snapshots }) => snapshots?.logHold?.by)].flatMap(
    ([by, held]) =>
      by === undefined
        ? []
        : [`The log of ${held.map(({ node }) => node).join(', ')} ${holdText(by)}.`],
  );
}

/** The copies of a node's data that the table does not show. */
function copyLines({ node, disk, snapshots }: NodeStatus, nowMs: number): string[] {
  const { taking, clonedBy, setAside } = snapshots ?? {};
  const lines: string[] = [];
  if (taking) lines.push(`${node} is taking a snapshot: ${transferText(taking)}.`);
  if (clonedBy) lines.push(`${clonedBy} is cloning the data of ${node}.`);
  if (setAside) {
    const ago = agoText(setAside.since, nowMs);
    lines.push(
      `${node} set aside ${sizeText(setAside.bytes)} of old data ${ago}, in ${setAside.path}. Delete it when you no longer need it.`,
    );
  }
  if (disk?.replacedRowsBytes) {
    lines.push(
      `${node} keeps the rows that its last repair replaced in replaced-rows.sql (${sizeText(disk.replacedRowsBytes)}). Delete it when you no longer need it.`,
    );
  }
  return lines;
}

function runningBackupLines(statuses: readonly NodeStatus[]): string[] {
  return newestBackups(statuses).flatMap(({ target, report, silentMs }) => [
    ...(report?.state === 'running' && silentMs < backupLeaseMs
      ? [`The backup ${target} runs on ${report.runsOn}.`]
      : []),
    ...(report?.retentionHold
      ? [
          `The backup ${target} ${report.state === 'stopped' ? 'kept old data in its last run' : 'keeps old data'}, because ${report.retentionHold}.`,
        ]
      : []),
  ]);
}

function holdText(by: string): string {
  return by === 'snapshots.everyLogMiB'
    ? `is not due for compaction (${by})`
    : `is retained for ${by}`;
}

function readerLine(
  { name, index, seenAt, provenAt }: ReaderPosition,
  commitIndex: number,
  nowMs: number,
): string {
  const ago = (time: string): string => agoText(time, nowMs);
  // The index of these readers is minutes behind what they have received, so it is not their lag.
  if (!name.startsWith('backup '))
    return `The ${name} was last seen ${ago(seenAt)}, and may ask again for the log after index ${index}.`;
  const end = commitIndex > index ? `, and the log is now at ${commitIndex}` : '';
  const seen = `The ${name} was at log index ${index} ${ago(seenAt)}${end}`;
  if (provenAt === undefined) return `${seen}.`;
  return `${seen}; ${provenAt === null ? 'never proven restorable' : `last proven restorable ${ago(provenAt)}`}.`;
}
