import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeBlock } from './code-block.ts';
import { deadlineScale } from './deadline-scale.ts';

/** HAProxy checks each second, and needs this long to see that a node is back. */
export const balancerMs = 2500;

export interface BalancerPlace {
  readonly directory: string;
  /** The read-write port. The next one is the read-only port. */
  readonly port: number;
  /** The cluster's elections take longer, so more checks may fail. */
  readonly isPatient?: boolean;
}

/** Starts HAProxy in front of three nodes, with the configuration of the manual. */
export function startBalancer(
  { directory, port, isPatient }: BalancerPlace,
  nodes: readonly { readonly readWritePort: number; readonly adminPort: number }[],
): Disposable {
  const example = codeBlock('operating/production.md', 'backend ready');
  const config = example
    // Only root can change its user.
    .replaceAll(/^ +(?:user|group) .*$/gm, '')
    .replace('bind 127.0.0.1:3306', `bind 127.0.0.1:${port}`)
    .replace('bind 127.0.0.1:3307', `bind 127.0.0.1:${port + 1}`)
    .replaceAll('fall 3', `fall ${isPatient ? 3 * deadlineScale : 3}`)
    .replaceAll(/10\.0\.0\.(\d):(\d+)/g, (_, number: string, usualPort: string) => {
      const { readWritePort = 0, adminPort = 0 } = nodes[Number(number) - 1] ?? {};
      return `127.0.0.1:${readWritePort + Number(usualPort) - 7101} port ${adminPort}`;
    });
  const path = join(directory, 'haproxy.cfg');
  writeFileSync(path, `${config}\n`);
  const child = spawn('haproxy', ['-db', '-n', '500', '-f', path], { stdio: 'ignore' });
  return { [Symbol.dispose]: () => void child.kill('SIGKILL') };
}
