import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { scaledDeadline } from '../../base/deadline.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { redactNodeLog, redactServerLog, redactValue } from './redact.ts';

/** One part of a bug report. */
export interface ReportSection {
  readonly title: string;
  /** Resolves with text that is free of secrets and rows, or rejects with why there is none. */
  readonly read: () => Promise<string>;
}

const linesMax = 2000;
const tailBytesMax = 1024 * 1024;
const systemLogTimeoutMs = scaledDeadline(10_000);

/** The settings and logs of a node on this host. They can be read while it is down. */
export function hostSections(config: NodeConfig): ReportSection[] {
  const { node, dataDirectory } = config;
  const serverLog = dataPath(dataDirectory, 'mysqlErrorLog');
  return [
    { title: `Settings of ${node}`, read: () => Promise.resolve(stringify(redactValue(config))) },
    {
      title: `Log of ${node}`,
      read: async () => redactNodeLog(await nodeLogLines(dataDirectory)).join('\n'),
    },
    {
      title: `MySQL error log of ${node}`,
      read: async () => redactServerLog(await lastLines(serverLog)).join('\n'),
    },
  ];
}

/** `binraft up` writes the log to a file. Under systemd it is in the system's journal. */
async function nodeLogLines(dataDirectory: string): Promise<string[]> {
  const file = join(dataDirectory, 'node.log');
  if (existsSync(file)) return await lastLines(file);
  const args = ['--unit=binraft', '--output=cat', '--no-pager', '--quiet', `--lines=${linesMax}`];
  const options = { timeout: systemLogTimeoutMs, maxBuffer: 16 * tailBytesMax };
  const { stdout } = await promisify(execFile)('journalctl', args, options).catch(() => ({
    stdout: '',
  }));
  if (stdout.trim() !== '') return stdout.split('\n');
  throw new Error(
    `there is no ${file}, and \`journalctl -u binraft\` shows this user nothing. Save the standard output of the node in that file`,
  );
}

async function lastLines(path: string): Promise<string[]> {
  await using file = await open(path);
  const { size } = await file.stat();
  const position = Math.max(0, size - tailBytesMax);
  const { buffer, bytesRead } = await file.read({
    buffer: Buffer.alloc(size - position),
    position,
  });
  const lines = buffer.toString('utf8', 0, bytesRead).split('\n');
  return lines.slice(position === 0 ? 0 : 1).slice(-linesMax);
}
