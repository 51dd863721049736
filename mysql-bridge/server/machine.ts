import { access, readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';

/** The properties of this host that decide which MySQL packages fit. */
export interface HostSystem {
  readonly platform: string;
  /** The name that dpkg uses for `amd64` and `arm64`, and Node's name for any other. */
  readonly architecture: string;
  /** Distributions whose packages fit; null where there is no apt. */
  readonly family: 'debian' | 'ubuntu' | null;
  /** `bookworm`, `noble`; empty when it has none. */
  readonly codename: string;
}

/** Reads the operating system's own description (os-release(5)). */
export async function readHostSystem(): Promise<HostSystem> {
  const text = await readFile('/etc/os-release', 'utf8').catch(() => '');
  return machineOf({ platform: process.platform, nodeArchitecture: process.arch, osRelease: text });
}

/**
 * The pure part of `readHostSystem`. A derivative counts as its `ID_LIKE`; Ubuntu's own `ID_LIKE`
 * is Debian.
 */
export function machineOf(facts: {
  readonly platform: string;
  readonly nodeArchitecture: string;
  readonly osRelease: string;
}): HostSystem {
  const fields = new Map(
    facts.osRelease.split('\n').flatMap((line) => {
      const [, name, value] = /^([A-Z_]+)="?([^"]*)"?$/.exec(line.trim()) ?? [];
      return name === undefined || value === undefined ? [] : [[name, value] as const];
    }),
  );
  const names = `${fields.get('ID') ?? ''} ${fields.get('ID_LIKE') ?? ''}`.split(' ');
  const isLinux = facts.platform === 'linux';
  const family = names.includes('ubuntu') ? 'ubuntu' : names.includes('debian') ? 'debian' : null;
  return {
    platform: facts.platform,
    architecture: facts.nodeArchitecture === 'x64' ? 'amd64' : facts.nodeArchitecture,
    family: isLinux ? family : null,
    codename: fields.get('UBUNTU_CODENAME') ?? fields.get('VERSION_CODENAME') ?? '',
  };
}

export async function pathExists(path: string): Promise<boolean> {
  try {
    await access(path);
    return true;
  } catch {
    return false;
  }
}

/** Returns every path of a program in a search path, in order. */
export async function programsOnPath(name: string, searchPath: string): Promise<readonly string[]> {
  const directories = [
    ...new Set(searchPath.split(delimiter).filter((directory) => directory !== '')),
  ];
  const candidates = directories.map((directory) => join(directory, name));
  const found = await Promise.all(candidates.map((path) => pathExists(path)));
  return candidates.filter((_path, index) => found[index]);
}

/** mysqld runs as root only when it is told to. */
export function runAs(): 'root' | null {
  return process.getuid?.() === 0 ? 'root' : null;
}
