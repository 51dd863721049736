// Part of `npm run build`: adds the library for `mysql.clientAddresses` to `dist/`, for each
// architecture that has a compiler here. On any other, a node compiles the source when it needs it.

import { copyFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import {
  compileLibrary,
  libraryName,
  librarySource,
} from '../mysql-bridge/server/process/client-address.ts';
import { architectures, compilerFor } from './architectures.ts';

const checkout = dirname(import.meta.dirname);
const packagedSource = join(checkout, 'dist', relative(checkout, librarySource));

await copyFile(librarySource, packagedSource);
for (const architecture of architectures) {
  const library = join(dirname(packagedSource), libraryName(architecture.node));
  await compileLibrary(compilerFor(architecture, 'cc'), library);
}
