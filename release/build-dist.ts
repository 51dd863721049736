// `npm run build`: writes `dist/`, with the programs, the web page and the files that they load.

import { cp, glob, rm } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import {
  compileLibrary,
  libraryName,
  librarySource,
} from '../mysql-bridge/server/process/client-address.ts';
import { architectures, compilerFor } from './architectures.ts';
import { bundlePage, bundlePrograms } from './bundle.ts';
import { recordInlined } from './licenses.ts';

const checkout = dirname(import.meta.dirname);
const dist = join(checkout, 'dist');
const page = 'node/admin/page';
const cSource = relative(checkout, librarySource);

await rm(dist, { recursive: true, force: true });
for (const library of await bundlePrograms(dist)) recordInlined(checkout, library);
await bundlePage(`${page}/main.ts`, join(dist, page));
for await (const file of glob([`${page}/*.{css,svg}`, cSource], { cwd: checkout }))
  await cp(join(checkout, file), join(dist, file));
for await (const file of glob('node/changes/*.proto', { cwd: checkout }))
  await cp(join(checkout, file), join(checkout, 'changes', basename(file)));

// For an architecture without a compiler here, a node compiles the source when it needs it.
for (const architecture of architectures) {
  const library = join(dist, dirname(cSource), libraryName(architecture.node));
  await compileLibrary(compilerFor(architecture), library);
}
