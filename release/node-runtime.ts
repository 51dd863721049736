import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { messageOf, OperationalError } from '../base/errors.ts';
import type { Architecture } from './architectures.ts';
import { run } from './programs.ts';

// The Node.js inside the packages for hosts.

export type NodeSource =
  /** A site with the layout of `officialSite`. */
  | { readonly site: string }
  /** Archives that the builder vouches for, with the names and the layout of the official ones. */
  | { readonly archives: readonly string[] };

export const officialSite = 'https://nodejs.org/dist';
/** The version that is tested and shipped. */
export const nodeVersion: string = readFileSync(
  join(import.meta.dirname, '../.node-version'),
  'utf8',
).trim();

/** Relative to the program's directory. `cli/binraft.sh` looks there. */
export const runtimeDirectory = 'runtime';
export const runtimeProgram: string = `${runtimeDirectory}/bin/node`;

const timeoutMs = 10 * 60_000;
const machineOffset = 18;

/** The name of an official archive without its extension, and of the directory in it. */
export function nodeArchiveName({ node }: Architecture): string {
  return `node-v${nodeVersion}-linux-${node}`;
}

/**
 * Unpacks Node and its license into `directory`, and runs none of it. Throws RELEASE_NODE.
 * `scratch` is a directory for the download.
 */
export async function unpackNode(
  source: NodeSource,
  target: {
    readonly architecture: Architecture;
    readonly directory: string;
    readonly scratch: string;
  },
): Promise<void> {
  const { architecture, directory, scratch } = target;
  const name = nodeArchiveName(architecture);
  const archive =
    'site' in source ? await download(source.site, name, scratch) : named(source.archives, name);
  await mkdir(directory, { recursive: true });
  const options = [`--directory=${directory}`, '--strip-components=1', '--no-same-owner'];
  await run('tar', '-xf', archive, ...options, `${name}/bin/node`, `${name}/LICENSE`).catch(
    (cause) => {
      throw refusal(`${archive} is not an archive of Node.js: ${messageOf(cause)}`);
    },
  );
  const program = await readFile(join(directory, 'bin/node'));
  const isElf = program.length > 64 && program.toString('latin1', 0, 4) === '\x7fELF';
  if (!isElf || program.readUInt16LE(machineOffset) !== architecture.elfMachine)
    throw refusal(`bin/node in ${archive} is not a program for Linux on ${architecture.gnu}`);
}

/** The versions that the site offers. Throws RELEASE_NODE. */
export async function publishedNodeVersions(site: string): Promise<readonly string[]> {
  const releases: { version: string }[] = JSON.parse(String(await get(site, 'index.json')));
  return releases.map(({ version }) => version.replace(/^v/, ''));
}

function named(archives: readonly string[], name: string): string {
  const found = archives.find((file) => basename(file).startsWith(`${name}.tar`));
  if (found !== undefined) return found;
  throw refusal(`--node-archive names no ${name}.tar.gz or .tar.xz; .node-version has the version`);
}

async function download(site: string, name: string, scratch: string): Promise<string> {
  const file = `${name}.tar.gz`;
  const list = `v${nodeVersion}/SHASUMS256.txt`;
  const lines = String(await get(site, list)).split('\n');
  const [published] = lines.map((line) => line.split(/\s+/)).find(([, of]) => of === file) ?? [];
  if (published === undefined) throw refusal(`${list} at ${site} has no checksum of ${file}`);
  const content = await get(site, `v${nodeVersion}/${file}`);
  const found = hash('sha256', content);
  if (found !== published)
    throw refusal(`${file} from ${site} has the SHA-256 ${found}, but ${list} says ${published}`);
  await writeFile(join(scratch, file), content);
  return join(scratch, file);
}

async function get(site: string, path: string): Promise<Buffer> {
  const url = `${site.replace(/\/$/, '')}/${path}`;
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    return Buffer.from(await response.arrayBuffer());
  } catch (thrown) {
    const reason = messageOf((thrown as Error).cause ?? thrown);
    const ways = 'Name a mirror with --node-site, or a file with --node-archive';
    throw refusal(`${url} could not be downloaded: ${reason}. ${ways}`);
  }
}

function refusal(message: string): OperationalError {
  return new OperationalError('RELEASE_NODE', message);
}
