import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { Browser } from '../clients/web/browser.ts';
import { PhpServer } from '../clients/web/php-server.ts';
import { wordpress as forms } from '../clients/web/wordpress.ts';
import { type Application, bodyOf, matchingLines, mysql } from './application.ts';

const pages = '/usr/share/wordpress';
const password = 'wordpress-secret';
const preparation = `
  CREATE DATABASE wordpress;
  CREATE USER 'wordpress'@'localhost' IDENTIFIED BY '${password}';
  GRANT ALL PRIVILEGES ON wordpress.* TO 'wordpress'@'localhost';
  FLUSH PRIVILEGES;`;

/** Installed by its web installer. A write publishes a post. */
export const wordpress: Application = {
  name: 'WordPress',
  packages: forms.unpacked,
  debian: forms.debian,
  async install(administrator) {
    const { port } = administrator;
    await mysql(administrator, ['--execute', preparation]);
    writeFileSync('/etc/wordpress/config-default.php', configuration(port));
    const browser = new Browser((await PhpServer.start(pages)).port);
    assert.match(bodyOf(await forms.install(browser)), /WordPress has been installed/);
    bodyOf(
      await forms.logIn(browser, { port, user: 'wordpress', password, database: 'wordpress' }),
    );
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
  },
};

function configuration(port: number): string {
  return `<?php
define('DB_NAME', 'wordpress');
define('DB_USER', 'wordpress');
define('DB_PASSWORD', '${password}');
define('DB_HOST', '127.0.0.1:${port}');
define('DB_CHARSET', 'utf8mb4');
define('WP_HTTP_BLOCK_EXTERNAL', true);
`;
}
