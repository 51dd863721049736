import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Browser } from '../clients/web/browser.ts';
import { PhpServer } from '../clients/web/php-server.ts';
import { type Application, bodyOf, matchingLines, mysql } from './application.ts';

const pages = '/var/lib/mediawiki';
const password = 'wiki-secret';
const author = { name: 'Ann', password: 'ann and bob 7' };
const preparation = `
  CREATE DATABASE my_wiki;
  CREATE USER 'wikiuser'@'localhost' IDENTIFIED BY '${password}';
  GRANT ALL PRIVILEGES ON my_wiki.* TO 'wikiuser'@'localhost' WITH GRANT OPTION;`;

/** The parts of the API's answers that are read here. */
interface ApiAnswer {
  readonly error?: { readonly info: string };
  readonly login?: { readonly result: string };
  readonly edit?: { readonly result: string };
  readonly query?: { readonly tokens?: Readonly<Record<string, string>> };
}

/** Installed by `install.php`, and checked by `update.php`. A write creates a page. */
export const mediawiki: Application = {
  name: 'MediaWiki',
  packages: ['mediawiki', 'mediawiki-classes'],
  debian: ['php-cli', 'php-mysql', 'php-intl', 'php-mbstring', 'php-xml'],
  async install(administrator) {
    await mysql(administrator, ['--execute', preparation]);
    const { port } = await PhpServer.start(pages);
    await maintenance('install.php', [
      `--dbserver=127.0.0.1:${administrator.port}`,
      '--dbname=my_wiki',
      '--dbuser=wikiuser',
      `--dbpass=${password}`,
      '--confpath=/etc/mediawiki',
      `--server=http://127.0.0.1:${port}`,
      '--scriptpath=',
      `--pass=${author.password}`,
      'Handbook',
      author.name,
    ]);
    await maintenance('update.php', ['--quick']);
    const browser = new Browser(port);
    const token = await logIn(browser);
    return {
      async write(title) {
        const { edit } = await api(browser, {
          action: 'edit',
          title,
          text: `About ${title}`,
          token,
        });
        assert.equal(edit?.result, 'Success');
      },
      async has(title) {
        const query = { action: 'query', titles: title, prop: 'revisions', rvprop: 'content' };
        return JSON.stringify(await api(browser, query)).includes(`About ${title}`);
      },
      loggedErrors: () => [
        ...matchingLines('/var/log/mediawiki/dberror.log', /^\S.*my_wiki/),
        ...matchingLines('/var/log/mediawiki/exception.log', /Rdbms\\DB\w*Error/),
      ],
    };
  },
};

async function maintenance(script: string, words: readonly string[]): Promise<void> {
  await promisify(execFile)('php', [`${pages}/maintenance/${script}`, ...words]);
}

/** Returns the token that edits need. */
async function logIn(browser: Browser): Promise<string> {
  const tokenFor = async (type: string): Promise<string> => {
    const { query } = await api(browser, { action: 'query', meta: 'tokens', type });
    return query?.tokens?.[`${type}token`] ?? '';
  };
  const { login } = await api(browser, {
    action: 'login',
    lgname: author.name,
    lgpassword: author.password,
    lgtoken: await tokenFor('login'),
  });
  assert.equal(login?.result, 'Success');
  return await tokenFor('csrf');
}

async function api(browser: Browser, fields: Readonly<Record<string, string>>): Promise<ApiAnswer> {
  const answer: ApiAnswer = JSON.parse(bodyOf(await browser.post('/api.php?format=json', fields)));
  if (answer.error !== undefined) throw new Error(answer.error.info);
  return answer;
}
