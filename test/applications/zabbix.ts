import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Browser, textOf } from '../clients/web/browser.ts';
import { PhpServer } from '../clients/web/php-server.ts';
import { eventually, until } from '../support/eventually.ts';
import { type Account, type Application, bodyOf, matchingLines, mysql } from './application.ts';
import { openZabbixApi, sendValue, type ZabbixApi } from './zabbix-api.ts';

const password = 'zabbix-secret';
const preparation = `
  create database zabbix character set utf8mb4 collate utf8mb4_bin;
  create user zabbix@localhost identified by '${password}';
  grant all privileges on zabbix.* to zabbix@localhost;
  set global log_bin_trust_function_creators = 1;`;
const phpSettings = ['post_max_size=16M', 'max_execution_time=300', 'max_input_time=300'];
const serverLog = '/var/log/zabbix_server.log';
const item = { host: 'shop', key: 'orders', trapperType: 2, textType: 4 };

/**
 * Installed by its SQL files and its setup wizard. A write creates a host group in the front end,
 * and stores a value through the server, whose processes keep their connections open.
 */
export const zabbix: Application = {
  name: 'Zabbix',
  packages: ['zabbix-server-mysql', 'zabbix-frontend-php'],
  debian: [
    ...['php-cli', 'php-mysql', 'php-bcmath', 'php-gd', 'php-mbstring', 'php-xml'],
    ...['libcurl3-gnutls', 'libevent-2.1-7', 'libmariadb3', 'libodbc2', 'libopenipmi0'],
    ...['libsnmp40', 'libssh2-1'],
  ],
  async install(administrator) {
    const account = { port: administrator.port, user: 'zabbix', password };
    await mysql(administrator, ['--execute', preparation]);
    for (const name of ['schema', 'images', 'data']) await loadFile(account, name);
    await mysql(administrator, ['--execute', 'set global log_bin_trust_function_creators = 0']);
    mkdirSync('/etc/zabbix', { recursive: true });
    const { port } = await PhpServer.start('/usr/share/zabbix', phpSettings);
    await runWizard(new Browser(port), account);
    const api = await openZabbixApi(port);
    const itemids = await createItem(api);
    await startServer(account);
    const has = async (text: string): Promise<boolean> => {
      const history = { itemids, history: item.textType, search: { value: text } };
      const values = await api<unknown[]>('history.get', history);
      const groups = await api<unknown[]>('hostgroup.get', { filter: { name: text } });
      return values.length > 0 && groups.length > 0;
    };
    return {
      async write(text) {
        await api('hostgroup.create', { name: text });
        await sendValue(item.host, item.key, text);
        // `eventually` would hide the errors of the front end, so they end the wait.
        const isStored = (): Promise<boolean> =>
          has(text).catch((error) => assert.fail(`${error}`));
        await eventually(async () => (await isStored()) || null, 'Zabbix stores the value');
      },
      has,
      loggedErrors: () => matchingLines(serverLog, /\[Z300\d\]|database is down/),
    };
  },
};

async function loadFile(account: Account, name: string): Promise<void> {
  const input = join(tmpdir(), `${name}.sql`);
  writeFileSync(input, gunzipSync(readFileSync(`/usr/share/zabbix-server-mysql/${name}.sql.gz`)));
  await mysql(account, ['--default-character-set=utf8mb4', 'zabbix'], { input });
}

async function runWizard(browser: Browser, { port, user }: Account): Promise<void> {
  const database = { type: 'MYSQL', server: '127.0.0.1', port: `${port}`, database: 'zabbix' };
  const forms = [{}, {}, { ...database, user, password }, {}, {}];
  let page = bodyOf(await browser.get('/setup.php'));
  for (const fields of forms) {
    const [button = ''] = /next\[\d\]/.exec(page) ?? [];
    page = bodyOf(await browser.post('/setup.php', { ...fields, [button]: 'Next step' }));
  }
  assert.match(textOf(page), /You have successfully installed Zabbix/);
}

async function createItem(api: ZabbixApi): Promise<readonly string[]> {
  const { groupids } = await api<{ groupids: string[] }>('hostgroup.create', { name: 'Shops' });
  const { hostids } = await api<{ hostids: string[] }>('host.create', {
    host: item.host,
    groups: [{ groupid: groupids[0] }],
  });
  const { itemids } = await api<{ itemids: string[] }>('item.create', {
    hostid: hostids[0],
    name: 'Orders',
    key_: item.key,
    type: item.trapperType,
    value_type: item.textType,
  });
  return itemids;
}

async function startServer({ port, user }: Account): Promise<void> {
  const file = '/etc/zabbix/zabbix_server.conf';
  const settings = [
    'DBHost=127.0.0.1',
    `DBPort=${port}`,
    'DBName=zabbix',
    `DBUser=${user}`,
    `DBPassword=${password}`,
    // Zabbix 6.0.14 knows no MySQL after 8.0.
    'AllowUnsupportedDBVersions=1',
    'AllowRoot=1',
    `LogFile=${serverLog}`,
    `PidFile=${join(tmpdir(), 'zabbix_server.pid')}`,
    `SocketDir=${tmpdir()}`,
  ];
  writeFileSync(file, `${settings.join('\n')}\n`);
  const server = spawn('/usr/sbin/zabbix_server', ['--foreground', '--config', file], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  await until(() => {
    assert.equal(server.exitCode, null, matchingLines(serverLog, /./).join('\n'));
    return matchingLines(serverLog, /started \[trapper/).length > 0;
  }, 'the Zabbix server has started');
}
