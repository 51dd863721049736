import { globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

// Collects the licenses of the software that is bundled in a program's `node_modules`.

interface BundledPackage {
  readonly directory: string;
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly license: string;
}

const manifests = '**/node_modules/{*,@*/*}/package.json';
const licenseFile = /^(?:licen[cs]e|copying|notice)(?:[.-](?:md|txt|mit|bsd))*$/i;

/** Each package with its license files, also those of the C and C++ libraries inside it. */
export function licenseTexts(program: string): string {
  const sections = bundledPackages(program).map(({ directory, name, version, license }) => {
    const texts = globSync('**', { cwd: directory, exclude: ['node_modules'] })
      .filter((file) => licenseFile.test(basename(file)))
      .sort()
      .map((file) => `--- ${file}\n\n${readFileSync(join(directory, file), 'utf8').trim()}\n\n`);
    return `=== ${name} ${version} (${license})\n\n${texts.join('')}`;
  });
  return `binraft includes the following software.\n\n${sections.join('')}`;
}

/** The SPDX expression for the program with everything in it. */
export function licenseExpression(program: string): string {
  const licenses = [readPackage(program), ...bundledPackages(program)].map((each) => each.license);
  return [...new Set(licenses)].sort().join(' AND ');
}

function bundledPackages(program: string): readonly BundledPackage[] {
  return globSync(manifests, { cwd: program })
    .sort()
    .map((file) => readPackage(join(program, dirname(file))));
}

function readPackage(directory: string): BundledPackage {
  const { name, version, license } = JSON.parse(readFileSync(`${directory}/package.json`, 'utf8'));
  return { directory, name, version, license };
}
