import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Architecture,
  architectures as allArchitectures,
  compilerFor,
} from './architectures.ts';
import { buildArchive } from './archive.ts';
import { buildDeb } from './deb.ts';
import type { NodeSource } from './node-runtime.ts';
import { fillProgramTree } from './program-tree.ts';
import { buildRpm } from './rpm.ts';

// The packages that a host installs without npm.

export const packageFormats = ['deb', 'rpm', 'archive'] as const;
export type PackageFormat = (typeof packageFormats)[number];

/** Each of the formats is built for each of the architectures. */
export interface PackageChoice {
  readonly formats: readonly PackageFormat[];
  readonly architectures: readonly Architecture[];
}

export interface HostPackage {
  readonly format: PackageFormat;
  readonly architecture: Architecture;
  readonly file: string;
}

const builders = {
  deb: { program: 'dpkg-deb', build: buildDeb },
  rpm: { program: 'rpmbuild', build: buildRpm },
  archive: { program: 'tar', build: buildArchive },
} as const;

export function isEverything({ formats, architectures }: PackageChoice): boolean {
  return (
    packageFormats.every((format) => formats.includes(format)) &&
    allArchitectures.every((architecture) => architectures.includes(architecture))
  );
}

export function programsFor({ formats, architectures }: PackageChoice): readonly string[] {
  return [...formats.map((format) => builders[format].program), ...architectures.map(compilerFor)];
}

/** Builds the chosen packages in the directory `out`, from the npm package. */
export async function buildHostPackages(
  packageFile: string,
  { formats, architectures }: PackageChoice,
  node: NodeSource,
  out: string,
): Promise<readonly HostPackage[]> {
  const built: HostPackage[] = [];
  for (const architecture of architectures) {
    const scratch = await mkdtemp(join(tmpdir(), 'binraft-release-'));
    try {
      const tree = { directory: join(scratch, 'program'), architecture, scratch };
      await fillProgramTree(tree, packageFile, node);
      for (const format of formats)
        built.push({ format, architecture, file: await builders[format].build(tree, out) });
    } finally {
      await rm(scratch, { recursive: true, force: true });
    }
  }
  return built;
}
