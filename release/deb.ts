import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { listTree } from '../base/list-tree.ts';
import type { ProgramTree } from './program-tree.ts';
import { run } from './programs.ts';
import {
  linuxFile,
  maintainer,
  needrestartFile,
  SystemRoot,
  systemVersion,
} from './system-root.ts';

const version = `${systemVersion}-1`;
const docs = 'usr/share/doc/binraft';

export async function buildDeb(tree: ProgramTree, out: string): Promise<string> {
  const root = new SystemRoot(join(tree.scratch, 'deb'));
  await root.addProgram(tree);
  await root.write(`${docs}/copyright`, await linuxFile('debian/copyright'));
  await root.compress(`${docs}/changelog.Debian.gz`, debianChangelog());
  const changelog = await readFile(join(tree.directory, 'CHANGELOG.md'), 'utf8');
  await root.compress(`${docs}/changelog.gz`, changelog);
  const overrides = await linuxFile('debian/lintian-overrides');
  await root.write('usr/share/lintian/overrides/binraft', overrides);

  const { md5sums, kibibytes } = await measure(root.path);
  const control = (await linuxFile('debian/control'))
    .replace('@VERSION@', version)
    .replace('@ARCHITECTURE@', tree.architecture.debian)
    .replace('@MAINTAINER@', maintainer)
    .replace('@SIZE@', String(kibibytes));
  await root.write('DEBIAN/control', control);
  await root.write('DEBIAN/md5sums', md5sums);
  await root.write('DEBIAN/conffiles', `/${needrestartFile}\n`);
  for (const script of ['postinst', 'prerm', 'postrm'])
    await root.write(`DEBIAN/${script}`, await linuxFile(`debian/${script}`), 0o755);
  await root.normalizeModes();

  const file = join(out, `binraft_${version}_${tree.architecture.debian}.deb`);
  await run('dpkg-deb', '--build', '--root-owner-group', '-Zxz', '-z2', root.path, file);
  return file;
}

function debianChangelog(): string {
  const date = new Date().toUTCString().replace('GMT', '+0000');
  return [
    `binraft (${version}) stable; urgency=medium`,
    '  * New upstream release. See changelog.gz.',
    ` -- ${maintainer}  ${date}\n`,
  ].join('\n\n');
}

/** The checksums for `dpkg --verify`, and the installed size. */
async function measure(
  root: string,
): Promise<{ readonly md5sums: string; readonly kibibytes: number }> {
  const entries = await listTree(root);
  const files = entries.filter((entry) => entry.isFile());
  let md5sums = '';
  let kibibytes = entries.length - files.length;
  for (const path of files.map(({ parentPath, name }) => join(parentPath, name)).sort()) {
    const content = await readFile(path);
    md5sums += `${hash('md5', content)}  ${relative(root, path)}\n`;
    kibibytes += Math.ceil(content.length / 1024);
  }
  return { md5sums, kibibytes };
}
