import { dirname, relative } from 'node:path';
import { Command, Option } from 'commander';
import { reportError } from '../cli/shell/report-error.ts';
import { standardOutput as terminal } from '../cli/shell/standard-streams.ts';
import { renderTable } from '../cli/text/table.ts';
import { packageVersion } from '../node/version.ts';
import { architectures } from './architectures.ts';
import { buildRelease } from './build.ts';
import { requireOwnFigures } from './figures.ts';
import { isEverything, type PackageFormat, packageFormats, programsFor } from './host-packages.ts';
import { newerVersions } from './newer-versions.ts';
import { type NodeSource, nodeVersion, officialSite } from './node-runtime.ts';
import { requirePrograms } from './programs.ts';

interface ReleaseArguments {
  readonly out: string;
  readonly format: readonly PackageFormat[];
  readonly arch: readonly string[];
  readonly nodeSite: string;
  readonly nodeArchive?: readonly string[];
}

const checkout = dirname(import.meta.dirname);

const allOf = (flags: string, description: string, values: readonly string[]): Option =>
  new Option(flags, description).choices(values).default(values, 'all');

async function reportNewerVersions(node: NodeSource): Promise<void> {
  const asked = 'site' in node ? 'Node.js and of each dependency' : 'each dependency';
  terminal.line(`Looking for newer versions of ${asked}.`);
  const found = await newerVersions(checkout, node);
  const rows = found.map((one) => [one.name, one.shipped, one.compatible ?? '-', one.newest]);
  const heads = ['package', 'shipped', 'newest compatible', 'newest'];
  if (rows.length === 0) terminal.line('There is no newer version of any of them.');
  else terminal.line(renderTable(heads, rows, { colours: terminal.hasColours }));
  if (found.some(({ compatible }) => compatible !== null))
    terminal.line(
      'A compatible version can have security fixes. Read its notes before you publish.',
    );
}

try {
  const names = architectures.map(({ debian }) => debian);
  const options = new Command('npm run release --')
    .description("build the packages, the image's context and the chart")
    .option('--out <directory>', 'where to write them', 'build')
    .addOption(allOf('--format <names...>', 'the packages for hosts', packageFormats))
    .addOption(allOf('--arch <names...>', 'their architectures', names))
    .option('--node-site <url>', `where to download Node.js ${nodeVersion}`, officialSite)
    .addOption(
      new Option(
        '--node-archive <files...>',
        'archives of that Node.js, which you have verified yourself',
      ).conflicts('nodeSite'),
    )
    .exitOverride()
    .parse()
    .opts<ReleaseArguments>();
  const choice = {
    formats: packageFormats.filter((format) => options.format.includes(format)),
    architectures: architectures.filter(({ debian }) => options.arch.includes(debian)),
  };
  const { nodeArchive: archives, nodeSite: site } = options;
  const node = archives === undefined ? { site } : { archives };
  // Users and tests build single packages from any commit. Only a whole release is published.
  if (isEverything(choice)) {
    // A missing program comes first, because it takes a minute to correct, and figures take hours.
    await requirePrograms(programsFor(choice));
    await requireOwnFigures(checkout, packageVersion);
  }
  terminal.line(`Building binraft ${packageVersion}.`);
  const release = await buildRelease(options.out, choice, node);
  const results: readonly (readonly [string, string | null])[] = [
    ['npm package', release.packageFile],
    ...release.hostPackages.map(
      ({ format, architecture, file }) => [`${format}, ${architecture.debian}`, file] as const,
    ),
    ["image's context", release.imageContext],
    ['Helm chart', release.chartFile],
    ['checksums', release.checksumFile],
  ];
  const rows = results.flatMap(([what, path]) => (path ? [[what, relative('.', path)]] : []));
  terminal.line(renderTable(['what', 'where'], rows, { colours: terminal.hasColours }));
  await reportNewerVersions(node);
} catch (thrown) {
  process.exitCode = reportError(thrown);
}
