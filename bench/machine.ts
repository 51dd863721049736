import { open, readFile, rm } from 'node:fs/promises';
import { availableParallelism, cpus, loadavg, release, totalmem } from 'node:os';
import { join } from 'node:path';
import type { MySqlInstallation } from '../mysql-bridge/server/mysql-server.ts';
import { median } from './core/statistics.ts';
import type { ToolName, Tools } from './tools.ts';

/** The hardware and software of a run. */
export interface MachineReport {
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly system: string;
  /** The median time of a 512-byte append and `fdatasync` in the work directory. */
  readonly syncMs: number;
  /** The load average of the minute before the run. It is near 0 on an idle machine. */
  readonly loadBefore: number;
  readonly versions: Readonly<Record<string, string>>;
  /** The name and version of each other program. */
  readonly tools: readonly string[];
}

const syncs = 200;

export async function describeMachine(parts: {
  readonly directory: string;
  readonly installation: MySqlInstallation;
  readonly tools: Tools;
  readonly toolNames: readonly ToolName[];
}): Promise<MachineReport> {
  const [loadBefore = 0] = loadavg();
  const osRelease = await readFile('/etc/os-release', 'utf8').catch(() => '');
  const name = /^PRETTY_NAME="?([^"\n]*)/m.exec(osRelease)?.[1] ?? process.platform;
  const versions = { mysql: parts.installation.version, node: process.versions.node };
  return {
    cpu: cpus()[0]?.model.trim() ?? 'unknown',
    cores: availableParallelism(),
    memoryGiB: Math.round(totalmem() / 1024 ** 3),
    system: `${name}, Linux ${release()}`,
    syncMs: await medianSyncMs(parts.directory),
    loadBefore: Math.round(loadBefore * 100) / 100,
    versions,
    tools: parts.toolNames.map((tool) => parts.tools.find(tool).version),
  };
}

async function medianSyncMs(directory: string): Promise<number> {
  const path = join(directory, 'sync-probe');
  const file = await open(path, 'w');
  const block = new Uint8Array(512);
  const times: number[] = [];
  try {
    for (let index = 0; index < syncs; index += 1) {
      const beganMs = performance.now();
      await file.write(block);
      await file.datasync();
      times.push(performance.now() - beganMs);
    }
  } finally {
    await file.close();
    await rm(path, { force: true });
  }
  return Math.round((median(times) ?? 0) * 1000) / 1000;
}
