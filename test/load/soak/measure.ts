import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import { dataLayout } from '../../../node/directory/layout.ts';
import { memoryOf, openHandlesOf } from '../../support/process-memory.ts';
import { descendantsOf, processesNaming } from '../../support/processes.ts';
import type { Reading, Sample } from './judge.ts';
import { backupSize, fileCount, historyLines, sizeNameOf } from './rules.ts';

// What the kernel reports about the soak's processes and files.

const mebibyte = 1024 * 1024;

/** Each node has a backup process. One of them copies, and the others wait for its lease. */
export function measureProcesses(
  statuses: readonly NodeStatus[],
): Pick<Sample, 'pids' | 'readings'> {
  const backups = processesNaming('backup-process');
  const processes = statuses.flatMap(({ node, pid, mysql, backups: [backup] = [] }) => [
    { owner: `${node} node`, role: mysql.role, pid },
    { owner: `${node} mysqld`, role: mysql.role, pid: mysql.pid },
    {
      owner: `${node} backup`,
      role: backup?.report?.runsOn === node ? 'copying' : 'waiting',
      pid: descendantsOf(pid).find((child) => backups.includes(child)),
    },
  ]);
  const pids: Record<string, number> = {};
  const readings = processes.flatMap(({ owner, role, pid }) => {
    if (pid === null || pid === undefined) return [];
    const values = unlessGone(() => ({
      'private MiB': memoryOf(pid).privateMiB,
      descriptors: openHandlesOf(pid),
      threads: readdirSync(`/proc/${pid}/task`).length,
    }));
    if (values === null) return [];
    pids[owner] = pid;
    return Object.entries(values).map(([what, value]) => ({ owner, what, role, value }));
  });
  return { pids, readings };
}

/** Accounts for every file below `root`, also those outside the directories of the nodes. */
export function measureDisk(root: string): { readings: Reading[]; totalMiB: number } {
  const sums = new Map<string, Reading>();
  const add = (owner: string, what: string, value: number): void => {
    const sum = value + (sums.get(owner + what)?.value ?? 0);
    sums.set(owner + what, { owner, what, role: '', value: sum });
  };
  let totalMiB = 0;
  for (const path of filesBelow(root, '')) {
    const mebibytes = (statSync(join(root, path), { throwIfNoEntry: false })?.size ?? 0) / mebibyte;
    const [, owner = 'shared', inner = path] = /^cluster\/(n\d+)\/(.*)/.exec(path) ?? [];
    totalMiB += mebibytes;
    if (path.startsWith('backup/')) add(owner, backupSize, mebibytes);
    else if (inner === dataLayout.timeline)
      add(owner, historyLines, readFileSync(join(root, path), 'utf8').split('\n').length);
    else add(owner, sizeNameOf(inner), mebibytes);
    if (!/^(backup|snapshots)\//.test(inner)) add(owner, fileCount, 1);
  }
  return { readings: [...sums.values()], totalMiB };
}

function filesBelow(root: string, directory: string): string[] {
  const entries = unlessGone(() => readdirSync(join(root, directory), { withFileTypes: true }));
  return (entries ?? []).flatMap((entry) => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? filesBelow(root, path) : [path];
  });
}

/** A process may end, and a directory be removed, while it is read. */
function unlessGone<Value>(read: () => Value): Value | null {
  try {
    return read();
  } catch {
    return null;
  }
}
