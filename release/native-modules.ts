import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { OperationalError } from '../base/errors.ts';
import { libraryName } from '../mysql-bridge/server/process/client-address.ts';
import type { Architecture } from './architectures.ts';

// The machine code in a package, other than Node. Paths are relative to the program's directory.

/** The native files that binraft loads on this architecture, with glibc. */
export function nativeFiles({ node }: Architecture): readonly string[] {
  const level = node === 'arm64' ? 'classic-level.armv8.node' : 'classic-level.node';
  return [
    `dist/mysql-bridge/server/process/${libraryName(node)}`,
    `node_modules/classic-level/prebuilds/linux-${node}/${level}`,
    `node_modules/@node-rs/crc32-linux-${node}-gnu/crc32.linux-${node}-gnu.node`,
  ];
}

/** Throws RELEASE_LIBRARY unless all native files are there. */
export function requireNativeFiles(program: string, architecture: Architecture): void {
  // npm skips an optional package that it cannot download, and a build skips a failed compiler.
  const missing = nativeFiles(architecture).filter((file) => !existsSync(join(program, file)));
  if (missing.length === 0) return;
  const message = `${missing.join(' and ')} could not be downloaded or compiled`;
  throw new OperationalError('RELEASE_LIBRARY', message);
}
