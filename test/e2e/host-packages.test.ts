import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { packageVersion } from '../../node/version.ts';
import {
  type Architecture,
  architectures as allArchitectures,
} from '../../release/architectures.ts';
import { buildRelease, type Release } from '../../release/build.ts';
import { type PackageFormat, packageFormats, programsFor } from '../../release/host-packages.ts';
import { nativeFiles } from '../../release/native-modules.ts';
import { runtimeProgram } from '../../release/node-runtime.ts';
import { run } from '../../release/programs.ts';
import { unlockedPackages } from '../../release/versions.ts';
import { packNode, serveNodes, standInLicense } from '../release/node-archives.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { verifyRows } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

// Builds a whole release on x86-64, and tests its packages for hosts without installing them on
// this machine. `test/deploy` installs them on hosts with systemd.

const checkout = join(import.meta.dirname, '../..');
/** Neither Debian nor conda-forge has this Node for Arm, so it must be given as a program. */
const armNode = process.env['BINRAFT_TEST_ARM_NODE'];
const programs: Record<string, string> = { x64: process.execPath, arm64: armNode ?? '' };
const architectures = allArchitectures.filter(({ node }) => programs[node] !== '');
const everything = { formats: packageFormats, architectures };
const tools = [...programsFor(everything), 'lintian', 'rpmlint', 'readelf', 'qemu-aarch64'];
const canRun =
  process.arch === 'x64' && tools.every((tool) => spawnSync(tool, ['--version']).status === 0);
let scratch = '';
let release: Release;

describe.skipIf(!canRun)('a release', () => {
  beforeAll(async () => {
    scratch = mkdtempSync(join(tmpdir(), 'binraft-packages-'));
    await using nodes = await serveNodes(
      architectures.map((it) => packNode(scratch, it, programs[it.node] ?? '')),
    );
    release = await buildRelease(join(scratch, 'build'), everything, nodes);
    for (const each of architectures)
      await run('tar', '-xf', fileOf('archive', each), '-C', scratch);
  });

  afterAll(() => rmSync(scratch, { recursive: true, force: true }));

  test('has a checksum for each of its files', async () => {
    const check = ['sha256sum', '--check', release.checksumFile];
    const printed = await run('env', `--chdir=${scratch}/build`, ...check);
    expect(printed.match(/: OK$/gm)).toHaveLength(2 + 3 * architectures.length);
  });

  test('has a command that runs on a host without Node', async () => {
    const [own = expect.unreachable()] = architectures;
    mkdirSync(join(scratch, 'path'));
    symlinkSync('/bin/readlink', join(scratch, 'path/readlink'));
    const command = [`PATH=${scratch}/path`, `${directoryOf(own)}/bin/binraft`, '--version'];
    expect(await run('env', ...command)).toBe(`${packageVersion}\n`);
  });

  describe.each(architectures)('for $debian', (architecture) => {
    testProgram(architecture);
    testPackages(architecture);
  });

  if (armNode === undefined) return;

  test('for arm64 is the witness of a cluster, and its vote and log carry a failover', async () => {
    const [, arm = expect.unreachable()] = architectures;
    // The list of ports is full. That file is in another project, so the two never run together.
    await using nodes = await LoneNodes.prepared(basePortOf('installed'));
    nodes.empty('n3');
    for (const id of ['n1', 'n2', 'n3']) nodes.configure(id, { witnesses: ['n3'] });
    const startWitness = (): void =>
      nodes.start('n3', `${directoryOf(arm)}/dist/cli/main.js`, nodeOf(arm));
    for (const id of ['n1', 'n2']) nodes.start(id);
    startWitness();
    const primary = await eventually(async () => (await nodes.primaries())[0] ?? null, 'a primary');
    const replica = primary === 'n1' ? 'n2' : 'n1';
    await using before = await nodes.connect(primary);
    await before.query('CREATE DATABASE shop');
    await before.query('CREATE TABLE shop.t (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))');

    // The writes pass through the witness's proxy, and only its disk has a second copy of them.
    await nodes.stop(replica, 'SIGKILL');
    const target = { ports: [nodes.ports('n3').readWrite], user: 'app', password: 'secret' };
    await using writers = new Workload({ ...target, writers: 2, table: 'shop.t' });
    await writers.progress(200);
    for (const id of [primary, 'n3']) await nodes.stop(id, 'SIGKILL');
    const history = await writers.stop();
    startWitness();
    nodes.start(replica);

    await eventually(async () => (await nodes.primaries()).includes(replica) || null, 'a failover');
    await using after = await nodes.connect(replica);
    const [rows] = await after.query<RowDataPacket[]>('SELECT id FROM shop.t');
    const { acked, violations } = verifyRows(new Set(rows.map(({ id }) => id)), [history]);
    expect(violations).toEqual([]);
    expect(acked).toBeGreaterThanOrEqual(200);
  });
});

function testProgram(architecture: Architecture): void {
  test('has only tested dependencies, and their licenses', () => {
    const directory = directoryOf(architecture);
    expect(unlockedPackages(checkout, directory)).toEqual([]);
    const licenses = readFileSync(join(directory, 'THIRD-PARTY-LICENSES'), 'utf8');
    for (const part of [standInLicense, 'The LevelDB Authors', 'snappy/COPYING', '= mysql2 '])
      expect(licenses).toContain(part);
  });

  test('loads every native module that it has', async () => {
    const directory = directoryOf(architecture);
    const script = `
      const load = require('node:module').createRequire('${directory}/package.json');
      for (const name of ['level', '@node-rs/crc32']) load(name);
      Object.keys(load.cache).filter((file) => file.endsWith('.node')).sort().join('\\n')`;
    const loaded = await run(...nodeOf(architecture), '--print', script);
    expect(loaded.trim().split('\n')).toEqual(globSync(`${directory}/**/*.node`).sort());
    expect(loaded.trim().split('\n')).toHaveLength(2);
  });

  test('needs no newer libraries than the .deb depends on', async () => {
    const files = [runtimeProgram, ...nativeFiles(architecture)];
    const paths = files.map((file) => join(directoryOf(architecture), file));
    const partsOfGlibc = new Set(['libc', 'libdl', 'libm', 'libpthread', 'librt']);
    const needs = await run('readelf', '--version-info', ...paths);
    const newest = (prefix: string): string | undefined =>
      needs
        .match(new RegExp(`(?<=Name: ${prefix}_)[\\d.]+`, 'g'))
        ?.sort(new Intl.Collator('en', { numeric: true }).compare)
        .at(-1);
    const libraries = new Set(needs.match(/(?<=File: )lib[^.]+/g)).difference(partsOfGlibc);
    expect([...libraries].sort()).toEqual(['libatomic', 'libgcc_s', 'libstdc++']);
    // The last two are in the libstdc++ of GCC 7.
    const versions = ['GLIBC', 'GCC', 'CXXABI', 'GLIBCXX'].map(newest);
    const gcc = architecture.debian === 'amd64' ? '4.3.0' : '4.2.0';
    expect(versions).toEqual(['2.28', gcc, '1.3.11', '3.4.21']);
    expect(await run('dpkg-deb', '--field', fileOf('deb', architecture), 'Depends')).toContain(
      'libatomic1, libc6 (>= 2.28), libgcc-s1 (>= 4.3), libstdc++6 (>= 7)',
    );
  });
}

function testPackages(architecture: Architecture): void {
  test('has a .deb in which lintian finds nothing', () => {
    const options = ['--no-cfg', '--allow-root', '--fail-on=error,warning'];
    const found = spawnSync('lintian', [...options, fileOf('deb', architecture)]);
    expect(found.status, String(found.stdout)).toBe(0);
  });

  test('has an .rpm in which rpmlint finds nothing', () => {
    const config = `--config=${checkout}/release/linux/rpmlint.toml`;
    const { stdout } = spawnSync('rpmlint', [config, fileOf('rpm', architecture)]);
    expect(String(stdout)).toContain(' 0 errors, 0 warnings');
  });

  // An empty root has no shell for the scripts, and none of the dependencies.
  test.skipIf(process.getuid?.() !== 0)('has an .rpm that installs in an empty root', async () => {
    const root = join(scratch, `root-${architecture.gnu}`);
    mkdirSync(root);
    const rpm = (...args: readonly string[]): Promise<string> =>
      run('rpm', `--root=${root}`, '--dbpath=/var/lib/rpm', '--nodeps', '--noscripts', ...args);
    await rpm('--install', '--ignorearch', fileOf('rpm', architecture));
    await rpm('--verify', 'binraft');
    const program = join(root, 'usr/lib/binraft/program');
    await run('diff', '--recursive', '--exclude=bin', program, directoryOf(architecture));
    const command = [...nodeOf(architecture, program), `${program}/dist/cli/main.js`];
    expect(await run(...command, '--version')).toBe(`${packageVersion}\n`);
    await rpm('--erase', 'binraft');
    expect(globSync('**/binraft*', { cwd: root })).toEqual([]);
  });
}

function fileOf(format: PackageFormat, architecture: Architecture): string {
  const { hostPackages } = release;
  const found = hostPackages.find((it) => it.format === format && it.architecture === architecture);
  return found?.file ?? expect.unreachable();
}

/** Where the archive is unpacked. */
function directoryOf({ debian }: Architecture): string {
  return join(scratch, `binraft-${packageVersion}-linux-${debian}`);
}

/** The command of a package's Node. */
function nodeOf(architecture: Architecture, program = directoryOf(architecture)): string[] {
  const emulator = ['qemu-aarch64', '-L', '/usr/aarch64-linux-gnu'];
  const node = join(program, runtimeProgram);
  return architecture.node === 'x64' ? [node] : [...emulator, node];
}
