import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { OperationalError } from '../base/errors.ts';
import { libraryName } from '../mysql-bridge/server/process/client-address.ts';
import { type Architecture, compilerFor } from './architectures.ts';
import { run } from './programs.ts';

// The machine code in a package, other than Node. Paths are relative to the program's directory.

const builtExtractor = 'node_modules/msgpackr-extract/build/Release/extract.node';

/** The native files that binraft loads on this architecture, with glibc. */
export function nativeFiles(architecture: Architecture): readonly string[] {
  const { node } = architecture;
  const level = node === 'arm64' ? 'classic-level.armv8.node' : 'classic-level.node';
  return [
    `dist/mysql-bridge/server/process/${libraryName(node)}`,
    `node_modules/classic-level/prebuilds/linux-${node}/${level}`,
    `node_modules/@node-rs/crc32-linux-${node}-gnu/crc32.linux-${node}-gnu.node`,
    mustBuildExtractor(architecture)
      ? builtExtractor
      : `node_modules/@msgpackr-extract/msgpackr-extract-linux-${node}/node.napi.glibc.node`,
  ];
}

/** The compilers that the native files need. */
export function nativeCompilers(architecture: Architecture): readonly string[] {
  const forExtractor = mustBuildExtractor(architecture) ? [compilerFor(architecture, 'c++')] : [];
  return [compilerFor(architecture, 'cc'), ...forExtractor];
}

/** Builds what npm lacks, and throws RELEASE_LIBRARY unless all native files are then there. */
export async function completeNativeFiles(
  program: string,
  architecture: Architecture,
): Promise<void> {
  if (mustBuildExtractor(architecture)) await buildExtractor(program, architecture);
  // npm skips an optional package that it cannot download, and a build skips a failed compiler.
  const missing = nativeFiles(architecture).filter((file) => !existsSync(join(program, file)));
  if (missing.length === 0) return;
  const message = `${missing.join(' and ')} could not be downloaded or compiled`;
  throw new OperationalError('RELEASE_LIBRARY', message);
}

/** For Arm, npm has msgpackr-extract only for musl. msgpackr would silently run without it. */
function mustBuildExtractor({ node }: Architecture): boolean {
  return node === 'arm64';
}

async function buildExtractor(program: string, architecture: Architecture): Promise<void> {
  const output = join(program, builtExtractor);
  await mkdir(dirname(output), { recursive: true });
  await run(
    compilerFor(architecture, 'c++'),
    ...['-O3', '-shared', '-fPIC', '-fvisibility=hidden', '-s', '-o', output],
    `-I${join(program, 'node_modules/node/include/node')}`,
    join(program, 'node_modules/msgpackr-extract/src/extract.cpp'),
  );
}
