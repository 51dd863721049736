import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from './clients.ts';

const run = promisify(execFile);

/**
 * Installs Debian packages system-wide with `apt-get`, and the newest npm packages in a separate
 * directory.
 */
export async function installClients(
  clients: readonly Pick<Client, 'debian' | 'npm'>[],
  npmDirectory: string,
  say: (line: string) => void,
): Promise<void> {
  const wanted = [...new Set(clients.flatMap(({ debian }) => debian ?? []))];
  const missing: string[] = [];
  for (const name of wanted)
    if ((await debianVersion(name)) === null && (await isOffered(name))) missing.push(name);
  if (missing.length > 0) {
    const command = ['apt-get', 'install', '--yes', '--no-install-recommends', ...missing];
    if (process.getuid?.() === 0) {
      say(`installs Debian packages: ${missing.join(' ')}`);
      await run('env', ['DEBIAN_FRONTEND=noninteractive', ...command]);
    } else {
      say(`only root can install what is missing; without it these are not tried:`);
      say(`  sudo ${command.join(' ')}`);
    }
  }
  const modules = clients.flatMap(({ npm }) =>
    npm === undefined
      ? []
      : [
          `${npm.name}@${npm.source ?? 'latest'}`,
          ...(npm.companions ?? []).map((name) => `${name}@latest`),
        ],
  );
  if (modules.length === 0) return;
  const specs = [...new Set(modules)];
  say(`installs into ${npmDirectory}: ${specs.join(' ')}`);
  mkdirSync(npmDirectory, { recursive: true });
  // Under `npm run --silent`, npm would fail without a reason.
  const options = ['--prefix', npmDirectory, '--no-audit', '--no-fund', '--loglevel=error'];
  await run('npm', ['install', ...options, ...specs]);
}

/** Returns null if a part of the client is not installed. */
export async function versionOf(
  { debian, npm }: Client,
  paths: { readonly npmDirectory: string; readonly serverVersion: string },
): Promise<string | null> {
  if (npm !== undefined) {
    const path = join(paths.npmDirectory, 'node_modules', npm.name, 'package.json');
    if (!existsSync(path)) return null;
    const { version }: { readonly version: string } = JSON.parse(readFileSync(path, 'utf8'));
    return version;
  }
  if (debian === undefined) return paths.serverVersion;
  const versions = await Promise.all(debian.map(debianVersion));
  return versions.includes(null) ? null : (versions[0] ?? null);
}

/** The version without epoch and revision; null if the package is not installed. */
export async function debianVersion(name: string): Promise<string | null> {
  const { stdout } = await run('dpkg-query', ['--status', name]).catch(() => ({ stdout: '' }));
  if (!/^Status: .* installed$/m.test(stdout)) return null;
  return /^Version: (?:\d+:)?([\d.]+)/m.exec(stdout)?.[1] ?? null;
}

/** Downloads Debian packages without installing them. */
export async function fetchPackages(names: readonly string[], directory: string): Promise<void> {
  mkdirSync(directory, { recursive: true });
  for (const name of names)
    if (fetchedPackage(name, directory) === null && (await isOffered(name)))
      await run('apt-get', ['download', name], { cwd: directory });
}

export function fetchedPackage(
  name: string,
  directory: string,
): { readonly path: string; readonly version: string } | null {
  const file = existsSync(directory)
    ? readdirSync(directory).find((one) => one.startsWith(`${name}_`))
    : undefined;
  if (file === undefined) return null;
  return { path: join(directory, file), version: /_(?:\d+%3a)?([\d.]+)/.exec(file)?.[1] ?? '' };
}

async function isOffered(name: string): Promise<boolean> {
  const { stdout } = await run('apt-cache', ['policy', name]).catch(() => ({ stdout: '' }));
  return /Candidate: \d/.test(stdout);
}
