import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Login } from '../session.ts';
import type { WebApplication } from './application.ts';

const author = { name: 'ann', password: 'ann and bob 7' };
const posts = '/index.php?rest_route=/wp/v2/posts';
/** The front page sorts by date. A post of now could tie with the one that `install` writes. */
const postDate = '2020-01-02T03:04:05';

export const wordpress: WebApplication = {
  name: 'WordPress',
  debian: ['php-mysql', 'php-cli'],
  unpacked: ['wordpress', 'wordpress-theme-twentytwentythree'],
  configure(directory, login) {
    const pages = join(directory, 'usr/share/wordpress');
    const file = join(pages, 'wp-config.php');
    // Debian's configuration file would load others from /etc.
    rmSync(file);
    writeFileSync(file, configuration(login));
    return pages;
  },
  install: (browser) =>
    browser.post('/wp-admin/install.php?step=2', {
      weblog_title: 'Orders',
      user_name: author.name,
      admin_password: author.password,
      admin_password2: author.password,
      admin_email: 'ann@example.org',
    }),
  logIn: (browser) => browser.post('/wp-login.php', { log: author.name, pwd: author.password }),
  async write(browser, text) {
    const editor = await browser.get('/wp-admin/post-new.php');
    const [, nonce] = /createNonceMiddleware\( "(\w+)" \)/.exec(editor.html) ?? [];
    if (nonce === undefined) return { ...editor, problem: editor.problem ?? 'no editor' };
    const post = { title: text, content: `${text} 🐬`, status: 'publish', date: postDate };
    return await browser.post(`${posts}&_wpnonce=${nonce}`, post);
  },
  read: (browser) => browser.get('/'),
  list: (browser) => browser.get(`${posts}&per_page=100`),
};

function configuration({ port, user, password, database }: Login): string {
  const constants = {
    DB_NAME: `'${database}'`,
    DB_USER: `'${user}'`,
    DB_PASSWORD: `'${password}'`,
    DB_HOST: `'127.0.0.1:${port}'`,
    DB_CHARSET: "'utf8mb4'",
    DB_COLLATE: "''",
    // Prevents requests for news and updates.
    WP_HTTP_BLOCK_EXTERNAL: 'true',
    DISABLE_WP_CRON: 'true',
    ABSPATH: "__DIR__ . '/'",
  };
  const lines = Object.entries(constants).map(([name, value]) => `define('${name}', ${value});`);
  return `<?php
${lines.join('\n')}
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
`;
}
