import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { newerVersions } from '../../release/newer-versions.ts';
import { nodeVersion } from '../../release/node-runtime.ts';
import { lowPort } from '../support/low-port.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const nodes = ['v99.1.0', 'v26.100.0-rc.1', 'v26.99.0', 'v26.1.0'].map((version) => ({ version }));
const published: Readonly<Record<string, readonly string[]>> = {
  '@a/inner': ['0.7.3', '0.7.10', '0.8.0'],
  ahead: ['1.0.0', '2.0.0'],
  current: ['1.0.0'],
  inlined: ['1.0.0', '1.0.1'],
};

/** Runs the real npm against a registry that has only these packages. It is Node's site too. */
async function newerThan(packages: Readonly<Record<string, object>>): Promise<unknown> {
  using directory = temporaryDirectory();
  await using registry = createServer(({ url = '' }, response) => {
    if (url === '/index.json') return void response.end(JSON.stringify(nodes));
    const name = decodeURIComponent(url.slice(1));
    const versions = published[name] ?? [];
    const manifests = Object.fromEntries(versions.map((version) => [version, { name, version }]));
    const found = { name, versions: manifests, 'dist-tags': { latest: versions.at(-1) } };
    response.writeHead(versions.length > 0 ? 200 : 404).end(JSON.stringify(found));
  });
  const port = await lowPort();
  await once(registry.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('npm_config_registry', `http://127.0.0.1:${port}/`);
  vi.stubEnv('npm_config_noproxy', '127.0.0.1');
  vi.stubEnv('npm_config_cache', directory.path);
  vi.stubEnv('npm_config_update_notifier', 'false');
  writeFileSync(join(directory.path, 'package-lock.json'), JSON.stringify({ packages }));
  const inlined = join(directory.path, 'dist/libraries/inlined@1.0.0');
  mkdirSync(inlined, { recursive: true });
  writeFileSync(join(inlined, 'package.json'), '{ "name": "inlined", "version": "1.0.0" }');
  return await newerVersions(directory.path, { site: `http://127.0.0.1:${port}` });
}

test('a release names the newer versions of Node and of all that it ships, Node first', async () => {
  const found = await newerThan({
    '': { version: '0.0.1' },
    'node_modules/ahead': { version: '1.0.0' },
    'node_modules/ahead/node_modules/@a/inner': { version: '0.7.3' },
    'node_modules/current': { version: '1.0.0' },
    'node_modules/tool': { version: '1.0.0', dev: true },
  });
  expect(found).toEqual([
    { name: 'Node.js', shipped: nodeVersion, compatible: '26.99.0', newest: '99.1.0' },
    { name: '@a/inner', shipped: '0.7.3', compatible: '0.7.10', newest: '0.8.0' },
    { name: 'ahead', shipped: '1.0.0', compatible: null, newest: '2.0.0' },
    { name: 'inlined', shipped: '1.0.0', compatible: '1.0.1', newest: '1.0.1' },
  ]);
}, 120_000);

test('a package that the registry does not answer for is not called current', async () => {
  const asked = newerThan({ 'node_modules/gone': { version: '1.0.0' } });
  await expect(asked).rejects.toMatchObject({ code: 'RELEASE_PROGRAM' });
}, 120_000);
