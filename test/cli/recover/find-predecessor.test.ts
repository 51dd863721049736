import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { findPredecessor, findServerOptions } from '../../../cli/recover/find-predecessor.ts';
import { hostSettings } from '../../../cli/setup/host-settings.ts';
import { readNodeConfig } from '../../../node/config/config.ts';
import { writeMembersFile } from '../../../node/config/members-file.ts';
import { usualMember } from '../../../node/member-book.ts';

let host = '';
const at = (name: string): string => join(host, name);
const survivor = (directory: string) =>
  [{ directory, identity: { formatVersion: 1, clusterId: 'old-cluster', node: 'n1' } }] as const;

beforeEach(() => {
  host = mkdtempSync(join(tmpdir(), 'binraft-host-'));
  const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
  const settings = hostSettings({
    clusterId: 'old-cluster',
    hosts,
    self: 0,
    listenHost: '10.0.0.1',
  });
  writeFileSync(at('node.yaml'), stringify(settings));
  writeFileSync(at('cluster.secret'), 'the secret\n');
  mkdirSync(at('data'));
});
afterEach(() => rmSync(host, { recursive: true }));

test('the secret is found above the data directory, and members that joined later are included', async () => {
  const members = [usualMember('n4', { host: '10.0.0.4', port: 7104 })];
  await writeMembersFile(readNodeConfig(at('node.yaml')), { members, witnesses: [] });

  const found = findPredecessor(survivor(at('data')), null);

  expect(found).toMatchObject({ clusterId: 'old-cluster', node: 'n1', secret: 'the secret' });
  expect(found?.members.map(({ id }) => id).sort()).toEqual(['n1', 'n2', 'n3', 'n4']);
});

test('a data directory that was copied elsewhere needs the path of its node.yaml', () => {
  const copy = survivor(at('else/where'));
  expect(findPredecessor(copy, null)).toBeNull();
  expect(findPredecessor(copy, at('node.yaml'))).toMatchObject({ secret: 'the secret' });
});

test("the server options are those of a server, also if a witness's log is newer", () => {
  const settings = parse(readFileSync(at('node.yaml'), 'utf8'));
  const options = { div_precision_increment: '8' };
  mkdirSync(at('witness'));
  writeFileSync(at('witness/node.yaml'), stringify({ ...settings, node: 'n3', witnesses: ['n3'] }));
  writeFileSync(at('node.yaml'), stringify({ ...settings, mysql: { ...settings.mysql, options } }));
  const witness = survivor(at('witness/data'));

  expect(findServerOptions(witness, null)).toBeNull();
  expect(findServerOptions([...witness, ...survivor(at('data'))], null)).toEqual(options);
});

test.each([
  ['a lost secret', () => rmSync(at('cluster.secret')), 'cannot read the secret file'],
  ['a damaged node.yaml', () => writeFileSync(at('node.yaml'), '{{'), 'node.yaml'],
  [
    'the node.yaml of a new cluster',
    () =>
      writeFileSync(
        at('node.yaml'),
        readFileSync(at('node.yaml'), 'utf8').replace('old-cluster', 'new-cluster'),
      ),
    'is not of cluster old-cluster',
  ],
])('%s does not prevent a recovery, unless the user named that file', (_what, spoil, message) => {
  spoil();
  expect(findPredecessor(survivor(at('data')), null)).toBeNull();
  expect(() => findPredecessor(survivor(at('data')), at('node.yaml'))).toThrow(message);
});
