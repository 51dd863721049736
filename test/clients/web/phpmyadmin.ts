import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { WebApplication } from './application.ts';
import type { Browser, Page } from './browser.ts';

const installed = '/usr/share/phpmyadmin';
const table = '/index.php?route=/sql&db=web&table=notes&pos=0';

export const phpMyAdmin: WebApplication = {
  name: 'phpMyAdmin',
  debian: ['phpmyadmin', 'dbconfig-no-thanks', 'php-mysql', 'php-mbstring', 'php-cli'],
  unpacked: [],
  configure(directory, { port }) {
    const pages = join(directory, 'pages');
    cpSync(installed, pages, { recursive: true });
    const settings = join(directory, 'config.php');
    writeFileSync(
      settings,
      `<?php
$cfg['blowfish_secret'] = '${'s'.repeat(32)}';
$cfg['Servers'][1] = ['host' => '127.0.0.1', 'port' => '${port}'];
`,
    );
    const temporary = join(directory, 'temporary/');
    mkdirSync(temporary);
    const paths = join(pages, 'libraries/vendor_config.php');
    const text = readFileSync(paths, 'utf8')
      .replace('/etc/phpmyadmin/config.inc.php', settings)
      .replace('/var/lib/phpmyadmin/tmp/', temporary);
    writeFileSync(paths, text);
    return pages;
  },
  install: (browser) => browser.get('/'),
  logIn: (browser, { user, password }) =>
    submit(browser, '/index.php?route=/', { pma_username: user, pma_password: password }),
  write: (browser, text) =>
    submit(browser, '/index.php?route=/import', {
      db: 'web',
      sql_query: `INSERT INTO notes (words) VALUES ('${text}')`,
      sql_delimiter: ';',
    }),
  read: (browser) => browser.get(table),
  list: (browser) => browser.get(`${table}&session_max_rows=500`),
};

/** Each form has the token of its session. */
async function submit(
  browser: Browser,
  path: string,
  fields: Readonly<Record<string, string>>,
): Promise<Page> {
  const form = await browser.get('/index.php?route=/');
  const [, token] = /name="token" value="([^"]+)"/.exec(form.html) ?? [];
  if (token === undefined) return { ...form, problem: form.problem ?? 'no form' };
  const [, session = ''] = /name="set_session" value="([^"]+)"/.exec(form.html) ?? [];
  return await browser.post(path, { ...fields, server: '1', token, set_session: session });
}
