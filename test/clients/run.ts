import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { defaultCacheDirectory } from '../../cli/find-mysql/find-mysql.ts';
import { createTerminal, type Terminal } from '../../cli/text/terminal.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { type Answer, checkNames, type Site, Trial } from './checks.ts';
import { allClients, type Client } from './clients.ts';
import { fetchPackages, installClients, versionOf } from './install.ts';
import { type Answers, differencesOf, renderMatrix, type TriedClient } from './matrix.ts';
import { migrationFrameworks } from './migrations/frameworks.ts';
import { askFramework } from './migrations/migration-trial.ts';
import { askTool, schemaTools, toolVersion } from './schema-changes.ts';
import { clusterSite, plainSite } from './sites.ts';
import { applicationVersion, askApplication, webApplications } from './web/web-trial.ts';

const usage = `npm run test:clients -- [CLIENT…] [options]

Tries client programs, libraries, migration frameworks, web applications and tools on a cluster and on a
plain MySQL server, with nothing but user, password, host and port. CLIENT is a name or a part of several,
such as PHP or migrations; default: all.

  --no-install     use what is installed; otherwise Debian's packages are installed for the whole
                   machine, by root, and those of npm into a folder of their own
  --only-install   install, and try nothing
  --optional NAME  this client may be missing even with CI=true; may be given several times
  --out FILE       write all answers as JSON
  --base-port N    the cluster's first port (default: 15500)

Exit status: 0 all is as with a plain server, or differs on purpose; 1 something else differs;
2 wrong usage, no client to try, or with CI=true a client that is not installed.`;

process.exitCode = await main();

async function main(): Promise<number> {
  const options = readOptions();
  if (options === null) return 2;
  const terminal = createTerminal(process.stdout, {
    noColor: process.env['NO_COLOR'] !== undefined,
  });
  const { mysqlCommand, version: serverVersion } = await testInstallation();
  const { XDG_CACHE_HOME: xdgCacheHome } = process.env;
  const npmDirectory = join(defaultCacheDirectory({ xdgCacheHome, home: homedir() }), 'clients/');
  const packageDirectory = join(npmDirectory, 'packages');
  const buildDirectory = mkdtempSync(join(tmpdir(), 'binraft-clients-'));
  using _ = { [Symbol.dispose]: () => rmSync(buildDirectory, { recursive: true, force: true }) };
  const all = allClients({ mysqlCommand: mysqlCommand ?? [], npmDirectory, buildDirectory });
  const allFrameworks = migrationFrameworks(npmDirectory);
  const names = [...all, ...allFrameworks, ...webApplications, ...schemaTools].map(
    ({ name }) => name,
  );
  const isChosen = ({ name }: { readonly name: string }): boolean =>
    options.names.length === 0 ||
    options.names.some((part) => (names.includes(part) ? name === part : name.includes(part)));
  const clients = all.filter(isChosen);
  const frameworks = allFrameworks.filter(isChosen);
  const applications = webApplications.filter(isChosen);
  const tools = schemaTools.filter(isChosen);
  if (options.installs) {
    const say = (line: string): void => terminal.line(line);
    await installClients([...clients, ...frameworks, ...applications, ...tools], npmDirectory, say);
    const unpacked = applications.flatMap((one) => one.unpacked);
    await fetchPackages(unpacked, packageDirectory);
  }
  if (options.onlyInstalls) return 0;

  const candidates: Candidate[] = [];
  for (const client of clients) {
    const version = await versionOf(client, { npmDirectory, serverVersion });
    candidates.push({ name: client.name, version, ask: (site) => askClient(client, site) });
  }
  for (const one of frameworks) {
    const version = await versionOf(one, { npmDirectory, serverVersion });
    candidates.push({ name: one.name, version, ask: (site) => askFramework(one, site) });
  }
  const pages = { buildDirectory, packageDirectory };
  for (const one of applications) {
    const version = await applicationVersion(one, packageDirectory);
    candidates.push({ name: one.name, version, ask: (site) => askApplication(one, site, pages) });
  }
  for (const tool of tools)
    candidates.push({
      name: tool.name,
      version: await toolVersion(tool),
      ask: (site) => askTool(tool, site),
    });
  const absent = candidates.filter(({ version }) => version === null).map(({ name }) => name);
  const present = candidates.filter(({ version }) => version !== null);
  const tried = present.length === 0 ? [] : await tryAll(present, options.basePort, terminal);
  terminal.line(`\nMySQL ${serverVersion}`);
  const groups = [clients, frameworks, applications, tools]
    .map((group) => tried.filter(({ name }) => group.some((one) => one.name === name)))
    .filter((group) => group.length > 0);
  for (const group of groups)
    terminal.line(`\n${renderMatrix(group, { colours: terminal.hasColours })}`);
  if (absent.length > 0) terminal.line(`\nnot tried, as not installed: ${absent.join(', ')}`);
  if (options.out !== undefined)
    writeFileSync(options.out, `${JSON.stringify({ serverVersion, tried, absent }, null, 2)}\n`);
  const missing = absent.filter((name) => !options.optional.includes(name));
  return exitStatus(tried, missing, terminal);
}

function exitStatus(
  tried: readonly TriedClient[],
  missing: readonly string[],
  terminal: Terminal,
): number {
  if (tried.flatMap((client) => differencesOf(client)).some(({ known }) => known === null))
    return 1;
  if (process.env['CI'] === 'true' && missing.length > 0) {
    terminal.line(`with CI=true, these must be installed: ${missing.join(', ')}`);
    return 2;
  }
  return tried.length === 0 ? 2 : 0;
}

/** A client, tool or application that runs the same checks on both sites. */
interface Candidate {
  readonly name: string;
  /** Null if a part of it is not installed. */
  readonly version: string | null;
  readonly ask: (site: Site) => Promise<Answers>;
}

async function tryAll(
  candidates: readonly Candidate[],
  basePort: number,
  terminal: Terminal,
): Promise<readonly TriedClient[]> {
  terminal.line('starts a cluster and a plain server');
  await using plain = await StockMySql.start();
  await using cluster = await BinraftCluster.start({ basePort });
  const tried: TriedClient[] = [];
  for (const [done, { name, version, ask }] of candidates.entries()) {
    terminal.progress(name.padEnd(36), done / candidates.length);
    const plainAnswers = await ask(plainSite(plain));
    const clusterAnswers = await ask(clusterSite(cluster));
    tried.push({ name, version: version ?? '', plain: plainAnswers, cluster: clusterAnswers });
  }
  return tried;
}

async function askClient({ build, command }: Client, site: Site): Promise<Answers> {
  const [compiler, ...words] = build ?? [];
  if (compiler !== undefined) execFileSync(compiler, words);
  const trial = new Trial(command, site);
  await trial.prepare();
  const answers: Record<string, readonly Answer[]> = {};
  for (const name of checkNames)
    if (answers['log-in']?.every(({ isRight }) => isRight) ?? true)
      answers[name] = await trial.run(name);
  return answers;
}

/** Prints the error and returns null if the arguments are invalid. */
function readOptions(): {
  readonly names: readonly string[];
  readonly installs: boolean;
  readonly onlyInstalls: boolean;
  readonly optional: readonly string[];
  readonly out: string | undefined;
  readonly basePort: number;
} | null {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        'no-install': { type: 'boolean', default: false },
        'only-install': { type: 'boolean', default: false },
        optional: { type: 'string', multiple: true, default: [] },
        out: { type: 'string' },
        'base-port': { type: 'string', default: '15500' },
        help: { type: 'boolean', default: false },
      },
    });
    if (values.help) throw new Error('');
    return {
      names: positionals,
      installs: !values['no-install'],
      onlyInstalls: values['only-install'],
      optional: values.optional,
      out: values.out,
      basePort: Number(values['base-port']),
    };
  } catch (thrown) {
    const message = thrown instanceof Error ? thrown.message : String(thrown);
    process.stderr.write(`${message}\n${usage}\n`);
    return null;
  }
}
