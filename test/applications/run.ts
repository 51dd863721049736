import assert from 'node:assert/strict';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { defaultCacheDirectory } from '../../cli/find-mysql/find-mysql.ts';
import { standardError, standardOutput } from '../../cli/shell/standard-streams.ts';
import { fetchedPackage, fetchPackages, installClients } from '../clients/install.ts';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { applications, chosenApplications } from './applications.ts';
import { runInNamespaces } from './namespace.ts';

const usage = `npm run test:applications -- [APPLICATION… | --move]

Installs applications from Debian's packages on a cluster, and uses them through switchovers and a
leader kill. APPLICATION is one of ${applications.map(({ name }) => name).join(', ')}.

With --move, WordPress moves from a plain MySQL 8.0 into a cluster, and back after a leader kill.
Without arguments, all applications are tried, and then the move.

It needs root on Debian 12. PHP and some libraries are installed on the machine. The applications
exist only in a namespace without a network.

Exit status: 0 all is well; 1 something failed; 2 wrong usage, or not root.`;

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  const isMove = args.join() === '--move';
  const programs = args.length === 0 ? ['trial.ts', 'move.ts'] : [isMove ? 'move.ts' : 'trial.ts'];
  const names = isMove ? ['WordPress'] : args;
  const chosen = chosenApplications(names);
  if (chosen.length < names.length || process.getuid?.() !== 0) {
    standardError.line(usage);
    return 2;
  }
  // Everything is downloaded first, because the namespace has no network.
  standardOutput.line(`MySQL ${(await testInstallation()).version}`);
  if (programs.includes('move.ts')) mysqldOfSeries('8.0');
  const { XDG_CACHE_HOME: xdgCacheHome } = process.env;
  const cache = join(defaultCacheDirectory({ xdgCacheHome, home: homedir() }), 'clients');
  const directory = join(cache, 'packages');
  const packages = chosen.flatMap((application) => application.packages);
  await installClients(chosen, cache, (line) => standardOutput.line(line));
  await fetchPackages(packages, directory);
  const files = packages.map((name) => {
    const found = fetchedPackage(name, directory);
    assert(found !== null, `apt offers no package ${name}; run apt-get update`);
    standardOutput.line(`${name} ${found.version}`);
    return found.path;
  });
  const commands = programs.map((name) => [
    process.execPath,
    join(import.meta.dirname, name),
    ...names,
  ]);
  return (await runInNamespaces(files, commands)) ? 0 : 1;
}
