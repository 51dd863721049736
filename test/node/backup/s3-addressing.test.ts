import dns from 'node:dns';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { s3Store } from '../../../node/backup/store/s3-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skippingShell, useOnly } from './s3-mock.ts';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test.each([
  ['', '', 'localhost/backups/shop/a'],
  ['virtual', '', 'backups.localhost/shop/a'],
  ['', 's3 =\n  addressing_style = virtual', 'backups.localhost/shop/a'],
  ['path', 's3 =\n  addressing_style = virtual', 'localhost/backups/shop/a'],
])('with the style %j and the profile %j, an object is at %s', async (style, profile, expected) => {
  using directory = temporaryDirectory();
  await using server = createServer(({ headers, url }, response) => {
    const { hostname, pathname } = new URL(`http://${headers.host}${url}`);
    response.end(hostname + pathname);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  // Not every resolver knows the names below localhost.
  const { lookup } = dns;
  vi.spyOn(dns, 'lookup').mockImplementation((_, ...rest) => lookup('127.0.0.1', ...rest));
  const configFile = join(directory.path, 'config');
  writeFileSync(configFile, `[default]\n${profile}\n`);
  const variables = {
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: configFile,
    AWS_ENDPOINT_URL_S3: `http://localhost:${(server.address() as AddressInfo).port}`,
    AWS_S3_ADDRESSING_STYLE: style,
  };
  useOnly(variables);

  const store = await s3Store('s3://backups/shop', skippingShell());

  expect(Buffer.from((await store.get('a')) ?? []).toString()).toBe(expected);
});
