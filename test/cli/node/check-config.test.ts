import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkConfig } from '../../../cli/node/check-config.ts';
import type { Terminal } from '../../../cli/text/terminal.ts';
import { clusterAuthority, tlsIdentity } from '../../../node/identity/tls-identity.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const ports = { raftPort: 1, adminPort: 2, forwardReadWritePort: 3, forwardReadOnlyPort: 4 };
const valid = {
  clusterId: 'shop-2026',
  members: ['10.0.0.1', '10.0.0.2', '10.0.0.3'].map((host, at) => ({
    id: `n${at + 1}`,
    host,
    ...ports,
  })),
  node: 'n1',
  dataDirectory: 'data',
  listen: { host: '10.0.0.1', readWritePort: 5, readOnlyPort: 6, binlogPort: 7 },
  mysql: { port: 8, adminPort: 9 },
  accounts: {
    clusterSecretFile: 'cluster.secret',
    app: { user: 'app', passwordFile: 'app.password' },
  },
};
let directory: ReturnType<typeof temporaryDirectory>;
let lines: string[];
const terminal: Terminal = {
  hasColours: false,
  line: (text) => lines.push(text),
  progress: () => undefined,
};

beforeEach(() => {
  directory = temporaryDirectory();
  lines = [];
  write('cluster.secret', 'secret\n');
  write('app.password', 'pass\n');
});

afterEach(() => directory[Symbol.dispose]());

function write(name: string, text: string): string {
  const path = join(directory.path, name);
  writeFileSync(path, text);
  return path;
}

/** Every YAML 1.2 reader takes JSON. */
function check(config: object): Promise<void> {
  return checkConfig(write('node.yaml', JSON.stringify(config)), terminal);
}

test('a valid node.yaml is confirmed in one line, and no file is created', async () => {
  await check(valid);
  expect(lines).toEqual([`${directory.path}/node.yaml is valid: node n1 of cluster shop-2026`]);
  expect(readdirSync(directory.path).sort()).toEqual([
    'app.password',
    'cluster.secret',
    'node.yaml',
  ]);
});

const identity = tlsIdentity(
  { node: 'n1', tls: null, members: [] },
  await clusterAuthority('secret', 'shop-2026'),
);
const rsaKey = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({
  type: 'pkcs8',
  format: 'pem',
});
const ownTls = { tls: { certificateFile: 'own.pem', keyFile: 'own.key' } };

test.each<[string, string, string, (path: string) => object]>([
  ['an empty certificate', 'own.pem', '', () => ownTls],
  ['an empty key', 'own.key', '', () => ownTls],
  ['a key of another type than the certificate', 'own.key', String(rsaKey), () => ownTls],
  ['an empty authority', 'ca.pem', '', () => ({ clientAuthorityFile: 'ca.pem' })],
  ['an empty previous secret', 'cluster.secret.old', '', () => ({})],
  ['an empty backup key', 'key', '', (keyFile) => ({ backup: { target: 's3://b/p', keyFile } })],
  ['a file as the backup target', 'file', '', (target) => ({ backup: { target } })],
  [
    'a file as the directory of proofs',
    'file',
    '',
    (proveIn) => ({ backup: { target: 's3://b/p', proveIn } }),
  ],
  ['a file above the audit log', 'file', '', (path) => ({ audit: { file: `${path}/a.log` } })],
  ['a file above the snapshots', 'file', '', (path) => ({ snapshots: { directory: `${path}/a` } })],
])('%s is refused with the name of the file', async (_what, name, text, settings) => {
  write('own.pem', identity.certificate);
  write('own.key', identity.key);
  await check({ ...valid, ...ownTls, backup: { target: join(directory.path, 'new/backup') } });
  const path = write(name, text);

  await expect(check({ ...valid, ...settings(path) })).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining(path),
  });
});

test.each([
  ['.', 'it is a directory. Name a file, such as'],
  ['/var/log/none/', 'it is a directory. Name a file, such as /var/log/none/audit.log'],
  ['/dev/null', 'it is not a regular file'],
  ['/proc/audit.log', 'audit.file /proc/audit.log cannot be written'],
  ['logs/audit/audit.log', 'the node creates only the last directory'],
  ['journal', 'Write `to: journal`'],
  ['~/audit.log', '~ and variables are not expanded'],
  ['$LOGS/audit.log', '~ and variables are not expanded'],
  ['tcp://logs:514', 'the node sends no records itself'],
  ['node.yaml', 'which the node needs for something else'],
  ['./cluster.secret', 'which the node needs for something else'],
  ['data/ledger.json', 'which the node needs for something else'],
  ['data/mysql/data/audit.log', 'which a rebuild empties'],
  ['secret.log', 'which the node needs for something else'],
  ['here/data/log/audit.log', 'which a rebuild empties'],
  ['a\0b', 'its name has a zero byte'],
  ['link.log', 'a symbolic link to a file that does not exist'],
])('the audit file %s is refused', async (file, reason) => {
  const links = { 'link.log': '/nowhere/audit.log', 'secret.log': 'cluster.secret', here: '.' };
  for (const [name, target] of Object.entries(links))
    symlinkSync(target, join(directory.path, name));
  await expect(check({ ...valid, audit: { file } })).rejects.toThrow(reason);
});

test('an audit file that can be written is accepted, and the trial leaves nothing', async () => {
  write('old.log', 'a\n');
  for (const file of [null, 'old.log', 'logs/audit.log', 'data/logs/audit.log', '/dev/stdout'])
    await check({ ...valid, audit: { file } });
  expect(readdirSync(directory.path).sort().join()).toBe(
    'app.password,cluster.secret,node.yaml,old.log',
  );
});

test('a pattern of accounts is refused, and a setting without an effect gets a warning', async () => {
  const audit = { to: 'journal', maxMiB: 5, everyStatementOf: ['dba_%'] };
  await expect(check({ ...valid, audit })).rejects.toThrow('has "dba_%"; patterns match no user');
  expect(lines).toEqual(['warning: audit.maxMiB: has no effect with `to: journal`']);
});

test('an option that cannot change on existing data is refused by name', async () => {
  mkdirSync(join(directory.path, 'data/mysql/data'), { recursive: true });
  write('data/node.json', '{"formatVersion":1,"clusterId":"shop-2026","node":"n1"}');
  write('data/mysql/data/auto.cnf', '');
  const mysql = { ...valid.mysql, options: { lower_case_table_names: 1 } };

  await expect(check({ ...valid, mysql })).rejects.toThrow(
    /option lower_case_table_names = 1 cannot work: .* was initialized with 0/,
  );
});

test('faults of the fields and of the files that they name are reported together', async () => {
  write('app.password', 'pass \n');
  const accounts = { ...valid.accounts, clusterSecretFile: 'none' };
  const tls = { certificateFile: 'own.pem', keyFile: 'own.key' };
  await expect(check({ ...valid, reads: 'maybe', accounts, tls })).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringMatching(
      new RegExp(
        [
          'node.yaml has 4 faults:',
          '  reads: is "maybe"; .*',
          `  cannot read the secret file ${directory.path}/none: .*`,
          `  the first line of ${directory.path}/app.password begins or ends with a blank.*`,
          `  cannot read tls.certificateFile: .*own.pem.*`,
        ].join('\\n'),
      ),
    ),
  });
});

test("an invalid mysqld, unsafe options, and another node's data directory are reported", async () => {
  mkdirSync(join(directory.path, 'data'));
  write('data/node.json', '{"formatVersion":1,"clusterId":"shop-2026","node":"n2"}');
  write('app.password', 'pass \n');
  const options = { sync_binlog: 0, 'replicate-do-db': 'a', max_connections: 7 };
  const mysql = { ...valid.mysql, mysqld: join(directory.path, 'none'), options };
  await expect(check({ ...valid, mysql })).rejects.toMatchObject({
    message: expect.stringMatching(
      new RegExp(
        [
          'node.yaml has 4 faults:',
          '  .*/data belongs to node n2 .*',
          '  option sync_binlog = 0 is not safe here; allowed: 1',
          '  option replicate-do-db = a is not safe here.*',
          '  .*/none cannot be used: .*',
        ].join('\\n'),
      ),
    ),
  });
});
