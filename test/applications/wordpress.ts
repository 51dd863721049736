import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { Browser } from '../clients/web/browser.ts';
import { PhpServer, type WebHost } from '../clients/web/php-server.ts';
import { wordpress as forms } from '../clients/web/wordpress.ts';
import {
  type Account,
  type Application,
  bodyOf,
  type Installation,
  matchingLines,
  mysql,
} from './application.ts';

const pages = '/usr/share/wordpress';
const password = 'wordpress-secret';
export const configurationFile = '/etc/wordpress/config-default.php';

interface Hosts {
  readonly databaseHost: string;
  readonly accountHost: string;
  readonly web?: WebHost;
}

/** Installed by its web installer. A write publishes a post. */
export const wordpress: Application = {
  name: 'WordPress',
  packages: forms.unpacked,
  debian: forms.debian,
  install: (administrator) =>
    installWordpress(administrator, { databaseHost: '127.0.0.1', accountHost: 'localhost' }),
};

export async function installWordpress(
  administrator: Account,
  { databaseHost, accountHost, web }: Hosts,
): Promise<Installation> {
  const { port } = administrator;
  const preparation = `
    CREATE DATABASE wordpress;
    CREATE USER 'wordpress'@'${accountHost}' IDENTIFIED BY '${password}';
    GRANT ALL PRIVILEGES ON wordpress.* TO 'wordpress'@'${accountHost}';
    FLUSH PRIVILEGES;`;
  await mysql(administrator, ['--execute', preparation]);
  writeFileSync(configurationFile, configuration(`${databaseHost}:${port}`));
  const browser = new Browser(
    (await PhpServer.start(pages, ['opcache.revalidate_freq=0'], web)).port,
    web?.host,
  );
  assert.match(bodyOf(await forms.install(browser)), /WordPress has been installed/);
  bodyOf(await forms.logIn(browser, { port, user: 'wordpress', password, database: 'wordpress' }));
  return {
    async write(text) {
      assert.equal(JSON.parse(bodyOf(await forms.write(browser, text))).title.rendered, text);
    },
    async has(text) {
      const found = await browser.get(`/?rest_route=/wp/v2/posts&search=${text}`);
      return bodyOf(found).includes(text);
    },
    loggedErrors: () => matchingLines(`${pages}/php.log`, /database error|mysqli/),
  };
}

function configuration(address: string): string {
  return `<?php
define('DB_NAME', 'wordpress');
define('DB_USER', 'wordpress');
define('DB_PASSWORD', '${password}');
define('DB_HOST', '${address}');
define('DB_CHARSET', 'utf8mb4');
define('WP_HTTP_BLOCK_EXTERNAL', true);
`;
}
