import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** HAProxy checks each second, and needs this long to see that a node is back. */
export const balancerMs = 2500;

/** Starts HAProxy in front of the read-write ports, with the defaults that the manual gives. */
export function startBalancer(
  place: { readonly directory: string; readonly port: number },
  nodes: readonly {
    readonly id: string;
    readonly readWritePort: number;
    readonly adminPort: number;
  }[],
): Disposable {
  const manual = new URL('../../docs/operating/load-balancer.md', import.meta.url);
  const [defaults = ''] = /^defaults\n(?: .*\n)+/m.exec(readFileSync(manual, 'utf8')) ?? [];
  const servers = nodes.map(
    ({ id, readWritePort, adminPort }) =>
      `  server ${id} 127.0.0.1:${readWritePort} port ${adminPort}\n`,
  );
  const path = join(place.directory, 'haproxy.cfg');
  const listener = `listen read-write\n  bind 127.0.0.1:${place.port}\n`;
  writeFileSync(path, `${defaults}${listener}${servers.join('')}`);
  const child = spawn('haproxy', ['-db', '-n', '500', '-f', path], { stdio: 'ignore' });
  return { [Symbol.dispose]: () => void child.kill('SIGKILL') };
}
