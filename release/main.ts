import { relative } from 'node:path';
import { Command, Option } from 'commander';
import { reportError } from '../cli/shell/report-error.ts';
import { standardOutput as terminal } from '../cli/shell/standard-streams.ts';
import { renderTable } from '../cli/text/table.ts';
import { packageVersion } from '../node/version.ts';
import { architectures } from './architectures.ts';
import { buildRelease } from './build.ts';
import { type PackageFormat, packageFormats } from './host-packages.ts';

interface ReleaseArguments {
  readonly out: string;
  readonly format: readonly PackageFormat[];
  readonly arch: readonly string[];
}

const allOf = (flags: string, description: string, values: readonly string[]): Option =>
  new Option(flags, description).choices(values).default(values, 'all');

try {
  const names = architectures.map(({ debian }) => debian);
  const options = new Command('npm run release --')
    .description("build the packages, the image's context and the chart")
    .option('--out <directory>', 'where to write them', 'build')
    .addOption(allOf('--format <names...>', 'the packages for hosts', packageFormats))
    .addOption(allOf('--arch <names...>', 'their architectures', names))
    .exitOverride()
    .parse()
    .opts<ReleaseArguments>();
  terminal.line(`Building binraft ${packageVersion}.`);
  const release = await buildRelease(options.out, {
    formats: packageFormats.filter((format) => options.format.includes(format)),
    architectures: architectures.filter(({ debian }) => options.arch.includes(debian)),
  });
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
} catch (thrown) {
  process.exitCode = reportError(thrown);
}
