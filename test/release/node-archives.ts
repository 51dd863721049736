import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename, join } from 'node:path';
import type { Architecture } from '../../release/architectures.ts';
import { nodeArchiveName, nodeVersion } from '../../release/node-runtime.ts';
import { lowPort } from '../support/low-port.ts';

// Stands in for nodejs.org, which no test contacts.

export const standInLicense = 'This text stands in for the license of Node.js.';

/** Packs `program` as the official archives do, and returns the file in `directory`. */
export function packNode(directory: string, architecture: Architecture, program: string): string {
  const name = nodeArchiveName(architecture);
  mkdirSync(join(directory, name, 'bin'), { recursive: true });
  cpSync(program, join(directory, name, 'bin/node'), { dereference: true });
  writeFileSync(join(directory, name, 'LICENSE'), standInLicense);
  writeFileSync(join(directory, name, 'README.md'), 'No package needs this.');
  const file = join(directory, `${name}.tar.gz`);
  execFileSync('tar', ['-cf', file, '--use-compress-program=gzip -1', '-C', directory, name]);
  rmSync(join(directory, name), { recursive: true });
  return file;
}

export interface NodeSite extends AsyncDisposable {
  readonly site: string;
  /** What it serves, by the name of the file. */
  readonly files: Map<string, Buffer | string>;
}

/** Serves these archives with their checksums on loopback. */
export async function serveNodes(archives: readonly string[]): Promise<NodeSite> {
  const files: NodeSite['files'] = new Map(archives.map((at) => [basename(at), readFileSync(at)]));
  const sums = [...files].map(([name, content]) => `${hash('sha256', content)}  ${name}\n`);
  files.set('SHASUMS256.txt', sums.join(''));
  const server = createServer(({ url = '' }, response) => {
    const content = files.get(url.replace(`/dist/v${nodeVersion}/`, ''));
    response.writeHead(content === undefined ? 404 : 200).end(content);
  });
  const port = await lowPort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const site = `http://127.0.0.1:${port}/dist`;
  return { site, files, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
