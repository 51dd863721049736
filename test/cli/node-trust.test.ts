import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { learnNodeFiles, trustedNode } from '../../cli/client/node-trust.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Reserved for documentation (RFC 5737). Nothing connects to it here. */
const elsewhere = '192.0.2.1';

test.each(['localhost', '127.0.0.1', '127.9.9.9', '0.0.0.0'])('%s needs no CA', async (host) => {
  expect(await trustedNode(host, null)).toEqual({ host, authority: null });
  expect(await trustedNode(host, 'given')).toEqual({ host, authority: 'given' });
});

test('the CA of a node on this machine verifies other hosts, and no other node can name one', async () => {
  using directory = temporaryDirectory();
  const files = { config: null, data: directory.path, clusterSecret: '', mysqldLog: '' };
  writeFileSync(join(directory.path, 'ca.pem'), 'first');

  await learnNodeFiles(elsewhere, files);
  await expect(trustedNode(elsewhere, null)).rejects.toMatchObject({ code: 'NODE_UNVERIFIED' });

  await learnNodeFiles('127.0.0.1', files);
  expect(await trustedNode(elsewhere, null)).toEqual({ host: elsewhere, authority: 'first' });
  writeFileSync(join(directory.path, 'ca.pem'), 'of a new secret');
  expect((await trustedNode(elsewhere, null)).authority).toBe('of a new secret');
});
