import { relative } from 'node:path';
import { Command } from 'commander';
import { reportError } from '../cli/report-error.ts';
import { standardOutput as terminal } from '../cli/standard-streams.ts';
import { packageVersion } from '../node/version.ts';
import { renderTable } from '../tools/text/table.ts';
import { buildRelease } from './build.ts';

try {
  const { out } = new Command('npm run release --')
    .description("build the package, the image's context and the chart")
    .option('--out <directory>', 'where to write them', 'build')
    .exitOverride()
    .parse()
    .opts<{ readonly out: string }>();
  terminal.line(`Building binraft ${packageVersion}.`);
  const release = await buildRelease(out);
  const rows = Object.entries({
    'npm package': release.packageFile,
    "image's context": release.imageContext,
    'Helm chart': release.chartFile,
    checksums: release.checksumFile,
  }).map(([what, path]) => [what, relative('.', path)]);
  terminal.line(renderTable(['what', 'where'], rows, { colours: terminal.hasColours }));
} catch (thrown) {
  process.exitCode = reportError(thrown);
}
