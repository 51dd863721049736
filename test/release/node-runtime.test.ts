import { existsSync, globSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { architectures } from '../../release/architectures.ts';
import { type NodeSource, unpackNode } from '../../release/node-runtime.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { packNode, serveNodes } from './node-archives.ts';

// A small program of this machine stands in for Node.

const own = architectures.find(({ node }) => node === process.arch) ?? expect.unreachable();
const other = architectures.find((each) => each !== own) ?? expect.unreachable();
let scratch: ReturnType<typeof temporaryDirectory>;
let archive = '';

beforeEach(() => {
  scratch = temporaryDirectory();
  archive = packNode(join(scratch.path, 'packed'), own, '/bin/sh');
});

afterEach(() => scratch[Symbol.dispose]());

async function unpack(source: NodeSource, architecture = own): Promise<readonly string[]> {
  const directory = join(scratch.path, 'runtime');
  await unpackNode(source, { architecture, directory, scratch: scratch.path });
  return globSync('**/*', { cwd: directory }).sort();
}

function refusal(text: string): object {
  return { code: 'RELEASE_NODE', message: expect.stringContaining(text) };
}

test('a download with the published checksum gives the program and its license', async () => {
  await using served = await serveNodes([archive]);
  expect(await unpack({ site: `${served.site}/` })).toEqual(['LICENSE', 'bin', 'bin/node']);
});

test('a download with another checksum is refused before it is unpacked', async () => {
  await using served = await serveNodes([archive]);
  served.files.set(basename(archive), 'something else');
  await expect(unpack(served)).rejects.toMatchObject(refusal('SHASUMS256.txt says'));
  expect(existsSync(join(scratch.path, 'runtime'))).toBe(false);
});

test('a download without a published checksum is refused', async () => {
  await using served = await serveNodes([archive]);
  served.files.set('SHASUMS256.txt', '');
  await expect(unpack(served)).rejects.toMatchObject(refusal('has no checksum'));
  served.files.delete('SHASUMS256.txt');
  await expect(unpack(served)).rejects.toMatchObject(refusal('HTTP status 404. Name a mirror'));
});

test("the builder's archive is used, if it is Node for that architecture", async () => {
  expect(await unpack({ archives: [archive] })).toContain('bin/node');
  await expect(unpack({ archives: [archive] }, other)).rejects.toMatchObject(refusal('names no'));

  const wrong = packNode(scratch.path, other, '/bin/sh');
  await expect(unpack({ archives: [wrong] }, other)).rejects.toMatchObject(refusal(other.gnu));
  renameSync(wrong, archive);
  await expect(unpack({ archives: [archive] })).rejects.toMatchObject(refusal('not an archive'));
  writeFileSync(archive, 'text');
  await expect(unpack({ archives: [archive] })).rejects.toMatchObject(refusal('not an archive'));
});
