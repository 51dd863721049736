import { copyFileSync, globSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { nodeVersion, runtimeDirectory } from './node-runtime.ts';

// Collects the licenses of the software in a program's directory.

export interface ShippedPackage {
  readonly directory: string;
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly license: string;
}

/** Has the manifest and the licenses of each library whose code is in `dist/`. */
const inlinedDirectory = 'dist/libraries';
const manifests = '**/node_modules/{*,@*/*}/package.json';
const licenseFile = /^(?:licen[cs]e|copying|notice)(?:[.-](?:md|txt|mit|bsd))*$/i;

/** Each package with its license files, also those of the C and C++ libraries inside it. */
export function licenseTexts(program: string): string {
  const sections = bundledPackages(program).map(({ directory, name, version, license }) => {
    const texts = licenseFiles(directory).map(
      (file) => `--- ${file}\n\n${readFileSync(join(directory, file), 'utf8').trim()}\n\n`,
    );
    return `=== ${name} ${version} (${license})\n\n${texts.join('')}`;
  });
  return `binraft includes the following software.\n\n${sections.join('')}`;
}

/** The SPDX expression for the program with everything in it. */
export function licenseExpression(program: string): string {
  const licenses = [readPackage(program), ...bundledPackages(program)].map((each) => each.license);
  return [...new Set(licenses)].sort().join(' AND ');
}

/** Copies the manifest and the licenses of the library in `directory` to the program's `dist/`. */
export function recordInlined(program: string, directory: string): void {
  const { name, version } = readPackage(directory);
  const record = join(program, inlinedDirectory, `${name.replace('/', '+')}@${version}`);
  const licenses = licenseFiles(directory);
  // Some libraries have the text only in their README.
  const texts = licenses.length > 0 ? licenses : globSync('[Rr][Ee][Aa][Dd]*', { cwd: directory });
  for (const file of ['package.json', ...texts]) {
    mkdirSync(dirname(join(record, file)), { recursive: true });
    copyFileSync(join(directory, file), join(record, file));
  }
}

export function inlinedPackages(program: string): readonly ShippedPackage[] {
  return packagesAt(program, `${inlinedDirectory}/*/package.json`);
}

function licenseFiles(directory: string): readonly string[] {
  return globSync('**', { cwd: directory, exclude: ['node_modules'] })
    .filter((file) => licenseFile.test(basename(file)))
    .sort();
}

function bundledPackages(program: string): readonly ShippedPackage[] {
  const directory = join(program, runtimeDirectory);
  const node = { directory, name: 'Node.js', version: nodeVersion, license: 'MIT' };
  return [node, ...inlinedPackages(program), ...packagesAt(program, manifests)];
}

function packagesAt(program: string, pattern: string): readonly ShippedPackage[] {
  return globSync(pattern, { cwd: program })
    .sort()
    .map((file) => readPackage(join(program, dirname(file))));
}

function readPackage(directory: string): ShippedPackage {
  const { name, version, license } = JSON.parse(readFileSync(`${directory}/package.json`, 'utf8'));
  return { directory, name, version, license };
}
