import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../base/errors.ts';
import type { Answer, Site } from '../checks.ts';
import { debianVersion, fetchedPackage } from '../install.ts';
import type { Answers } from '../matrix.ts';
import type { Login } from '../session.ts';
import type { WebApplication } from './application.ts';
import { Browser, type Page, textOf } from './browser.ts';
import { PhpServer } from './php-server.ts';
import { phpMyAdmin } from './phpmyadmin.ts';
import { wordpress } from './wordpress.ts';

export const webApplications: readonly WebApplication[] = [wordpress, phpMyAdmin];

const people = 2;
/** The minimum number of texts that each user writes around an outage. */
const textsMin = 3;
const firstText = 'first text';
const excerptLength = 100;

/** Returns null if a part of the application is not installed. */
export async function applicationVersion(
  { debian, unpacked }: WebApplication,
  packageDirectory: string,
): Promise<string | null> {
  const installed = await Promise.all(debian.map(debianVersion));
  const fetched = unpacked.map((name) => fetchedPackage(name, packageDirectory)?.version ?? null);
  const versions = [...fetched, ...installed];
  return versions.includes(null) ? null : (versions[0] ?? null);
}

/** Runs all checks of one application on one site. */
export async function askApplication(
  application: WebApplication,
  site: Site,
  paths: { readonly buildDirectory: string; readonly packageDirectory: string },
): Promise<Answers> {
  const login = await prepare(site);
  const directory = mkdtempSync(join(paths.buildDirectory, 'pages-'));
  for (const name of application.unpacked) {
    const found = fetchedPackage(name, paths.packageDirectory);
    execFileSync('dpkg-deb', ['--extract', found?.path ?? name, directory]);
  }
  await using server = await PhpServer.start(application.configure(directory, login));
  const browsers = Array.from({ length: people }, () => new Browser(server.port));
  const [browser = new Browser(server.port)] = browsers;

  const answers: Record<string, readonly Answer[]> = {};
  answers['install'] = [answerOf(await application.install(browser))];
  for (const one of browsers) answers['log-in'] = [answerOf(await application.logIn(one, login))];
  answers['write'] = [answerOf(await application.write(browser, firstText), firstText)];
  answers['read'] = [answerOf(await application.read(browser), firstText)];
  const crowd = { application, browsers, reader: new Browser(server.port), login };
  const moved = await useDuring('transfer', () => site.interrupt(), crowd);
  answers['transfer'] = [
    noneOf('pages with a problem', moved.problems),
    noneOf('lost texts', moved.lost),
  ];
  const killed = await useDuring('kill', () => site.kill(login.port), crowd);
  // A request in flight may show a database error.
  answers['kill'] = [noneOf('lost texts', killed.lost)];
  return answers;
}

function noneOf(statement: string, found: readonly string[]): Answer {
  return { statement, text: found.join('\n'), isRight: found.length === 0 };
}

/** The returned login avoids the primary's address, because the primary will be killed. */
async function prepare(site: Site): Promise<Login> {
  await site.administer([
    'DROP USER IF EXISTS web',
    "CREATE USER web IDENTIFIED BY 'web'",
    'DROP DATABASE IF EXISTS web',
    'CREATE DATABASE web',
    'GRANT ALL ON web.* TO web',
    'CREATE TABLE web.notes (id INT AUTO_INCREMENT PRIMARY KEY, words VARCHAR(200))',
  ]);
  const { follower } = await site.ports();
  return { port: follower, user: 'web', password: 'web', database: 'web' };
}

/** Removes numbers, because times, ports and tokens differ on each page. */
function answerOf({ html, problem }: Page, wanted = ''): Answer {
  const text = problem ?? textOf(html).replaceAll(/\d+/g, '#');
  return { statement: 'page', text, isRight: problem === null && html.includes(wanted) };
}

interface Crowd {
  readonly application: WebApplication;
  /** One logged-in browser for each user. */
  readonly browsers: readonly Browser[];
  readonly reader: Browser;
  readonly login: Login;
}

/** People write and read from before the event until after it. */
async function useDuring(
  name: string,
  event: () => Promise<void>,
  { application, browsers, reader, login }: Crowd,
): Promise<{ readonly problems: readonly string[]; readonly lost: readonly string[] }> {
  const written: string[] = [];
  const problems = new Set<string>();
  const shows = async (ask: () => Promise<Page>, wanted: string): Promise<boolean> => {
    const page = await ask().catch((thrown: unknown) => ({ html: '', problem: messageOf(thrown) }));
    const isThere = page.html.includes(wanted);
    if (page.problem !== null) problems.add(page.problem);
    else if (!isThere) problems.add(`another page: ${textOf(page.html).slice(0, excerptLength)}`);
    return page.problem === null && isThere;
  };
  const progress = { isOver: false };
  const begun = Promise.withResolvers<void>();
  const use = async (own: Browser, person: number): Promise<void> => {
    for (let count = 0; !progress.isOver || count < textsMin; count += 1) {
      const text = `${name} ${person} ${count}.`;
      if (await shows(() => application.write(own, text), text)) written.push(text);
      begun.resolve();
      await shows(() => application.read(own), '');
    }
  };
  const happening = begun.promise.then(event).finally(() => {
    progress.isOver = true;
  });
  await Promise.all([happening, ...browsers.map(use)]);
  // Some applications log the user out when the database is unavailable.
  await application.logIn(reader, login);
  const all = (await application.list(reader)).html;
  return { problems: [...problems], lost: written.filter((text) => !all.includes(text)) };
}
