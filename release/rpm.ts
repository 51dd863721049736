import { join } from 'node:path';
import { licenseExpression } from './licenses.ts';
import { nodeVersion } from './node-runtime.ts';
import type { ProgramTree } from './program-tree.ts';
import { run } from './programs.ts';
import { maintainer, SystemRoot, systemVersion } from './system-root.ts';

export async function buildRpm(tree: ProgramTree, out: string): Promise<string> {
  const { directory, scratch, architecture } = tree;
  const root = new SystemRoot(join(scratch, 'rpm'));
  await root.addProgram(tree);
  for (const name of ['LICENSE', 'THIRD-PARTY-LICENSES'])
    await root.link(`usr/share/licenses/binraft/${name}`, `../../../lib/binraft/program/${name}`);
  await root.normalizeModes();

  const name = `binraft-${systemVersion}-1.${architecture.gnu}.rpm`;
  const macros = Object.entries({
    _topdir: join(scratch, 'rpmbuild'),
    _rpmdir: out,
    _rpmfilename: name,
    _buildhost: 'localhost',
    binraft_root: root.path,
    binraft_version: systemVersion,
    binraft_node_version: nodeVersion,
    binraft_licenses: licenseExpression(directory),
    binraft_maintainer: maintainer,
    binraft_date: new Date().toDateString(),
  }).map((macro) => `--define=${macro.join(' ')}`);
  const spec = join(import.meta.dirname, 'linux/binraft.spec');
  await run('rpmbuild', '-bb', '--quiet', `--target=${architecture.gnu}-linux`, ...macros, spec);
  return join(out, name);
}
