import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readAccountMark } from '../../../../mysql-bridge/server/accounts/account-mark.ts';
import {
  installSnapshot,
  originOf,
} from '../../../../mysql-bridge/server/copy/install-snapshot.ts';
import { verifyFiles } from '../../../../mysql-bridge/server/copy/snapshot-files.ts';
import {
  decodeManifest,
  encodeManifest,
} from '../../../../mysql-bridge/server/copy/snapshot-manifest.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { madeSnapshot } from '../../storage/snapshot/made-snapshot.ts';

const gtids = '83e5dba5-e55d-11f1-b697-02fc00000001:1-7';
const files = { 'empty/': '', ibdata1: 'system', 'shop/': '', 'shop/a.ibd': 'rows' };
const account = { user: 'binraft', password: 'of now' };

test("a server gets the snapshot's data, its root password, and a record of their origin", async () => {
  using directory = temporaryDirectory();
  const server = directory.path;

  await installSnapshot(madeSnapshot(files, { gtids }), { directory: server, account });

  const data = join(server, 'data');
  expect(readFileSync(join(data, 'shop', 'a.ibd'), 'utf8')).toBe('rows');
  expect(readdirSync(join(data, 'empty'))).toEqual([]);
  expect(readFileSync(join(server, 'root.password'), 'utf8')).toBe('of then\n');
  expect(await originOf(data)).toMatchObject({ index: 7, gtids, takenBy: 'n2' });
  expect(await readAccountMark(data, 'of now')).toBe('same');
  expect(existsSync(join(server, 'data.new'))).toBe(false);
});

test('a damaged snapshot gives no data at all', async () => {
  using directory = temporaryDirectory();
  const copy = {
    ...madeSnapshot({ ...files, 'shop/a.ibd': 'rowz' }),
    manifest: madeSnapshot(files).manifest,
  };

  await expect(installSnapshot(copy, { directory: directory.path, account })).rejects.toThrow(
    'shop/a.ibd of snapshot 7 is damaged',
  );

  expect(readdirSync(directory.path)).toEqual([]);
});

test('data from the whole log has no origin, and a damaged origin counts as older than any snapshot', async () => {
  using directory = temporaryDirectory();
  expect(await originOf(directory.path)).toBeNull();
  writeFileSync(join(directory.path, 'binraft-snapshot.json'), '{"index"');
  expect(await originOf(directory.path)).toMatchObject({ index: 0, gtids: '' });
});

test.each(['../evil', '/etc/passwd', 'a/../../b', 'a//b', '.', ''])(
  'a manifest that lists the file %j is refused',
  (path) => {
    const manifestWith = (name: string): string =>
      encodeManifest(madeSnapshot({ [name]: '' }).manifest);

    expect(decodeManifest(manifestWith('shop/a.ibd'))).toMatchObject({ index: 7 });
    expect(() => decodeManifest(manifestWith(path))).toThrow();
  },
);

test('a snapshot with right file checksums and a damaged page is neither verified nor installed', async () => {
  using directory = temporaryDirectory();
  const copy = madeSnapshot({ 'old.ibd': 'x'.repeat(16_384) });
  const refusal = 'page 0 of old.ibd of snapshot 7 is damaged';

  await expect(verifyFiles(copy, new AbortController().signal)).rejects.toThrow(refusal);
  await expect(installSnapshot(copy, { directory: directory.path, account })).rejects.toThrow(
    refusal,
  );
});
