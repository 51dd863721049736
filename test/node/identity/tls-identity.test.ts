import { createHash, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  clusterAuthority,
  crossSignedIdentity,
  isReplaced,
  readClientAuthorities,
  tlsIdentity,
  writeAuthority,
} from '../../../node/identity/tls-identity.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const node = {
  node: 'n2',
  members: [
    { id: 'n1', host: 'one.test' },
    { id: 'n2', host: 'fd00::1:2' },
  ],
  certificateNames: ['db.shop.svc', '10.96.0.7'],
  tls: null,
};

test('the key of the authority stays what it was: clients keep its certificate', async () => {
  const { publicKey } = await clusterAuthority('secret', '12345678');
  const digest = createHash('sha256').update(publicKey.export({ type: 'spki', format: 'der' }));
  expect(digest.digest('hex')).toBe(
    '39f3396388a600d24786d70fe9180e144c5af1a6859998984c3b28121327d822',
  );
  const others = [
    await clusterAuthority('other', '12345678'),
    await clusterAuthority('secret', '87654321'),
  ];
  expect(others.filter((other) => other.publicKey.equals(publicKey))).toEqual([]);
});

test('the certificate that one node writes verifies the others, by each of their names', async () => {
  using directory = temporaryDirectory();
  const path = await writeAuthority(directory.path, await clusterAuthority('secret', '12345678'));
  const authority = new X509Certificate(readFileSync(path));
  const identity = tlsIdentity(node, await clusterAuthority('secret', '12345678'));
  const certificate = new X509Certificate(identity.certificate);

  expect(authority.ca).toBe(true);
  expect(authority.verify(authority.publicKey)).toBe(true);
  expect(certificate.ca).toBe(false);
  expect(certificate.checkIssued(authority)).toBe(true);
  expect(certificate.verify(authority.publicKey)).toBe(true);
  expect(certificate.checkHost('localhost')).toBe('localhost');
  expect(certificate.checkHost('db.shop.svc')).toBe('db.shop.svc');
  for (const address of ['127.0.0.1', '::1', 'fd00::1:2', '10.96.0.7']) {
    expect(certificate.checkIP(address)).toBe(address);
  }
  expect(certificate.checkHost('one.test')).toBeUndefined();
  expect(authority.validToDate.getUTCFullYear()).toBe(9999);
});

test('a certificate of your own is taken with its key, and refused by name otherwise', async () => {
  using directory = temporaryDirectory();
  const authority = await clusterAuthority('secret', '12345678');
  const [own, other] = [tlsIdentity(node, authority), tlsIdentity(node, authority)];
  const certificateFile = join(directory.path, 'own.pem');
  const keyFile = join(directory.path, 'own.key');
  writeFileSync(certificateFile, own.certificate);
  writeFileSync(keyFile, own.key);
  const given = { ...node, tls: { certificateFile, keyFile }, clientAuthorityFile: null };

  expect(tlsIdentity(given, authority)).toEqual(own);
  expect(isReplaced(given, own)).toBe(false);

  writeFileSync(keyFile, other.key);
  expect(isReplaced(given, own)).toBe(true);
  const refusal = { code: 'CONFIG_INVALID', message: expect.stringContaining(keyFile) };
  expect(() => tlsIdentity(given, authority)).toThrow(expect.objectContaining(refusal));
  const missing = { ...node, tls: { certificateFile: join(directory.path, 'none'), keyFile } };
  expect(() => tlsIdentity(missing, authority)).toThrow(/tls\.certificateFile.*none/);
});

test('the authority of clients is read with the certificate, and again when its file changes', async () => {
  using directory = temporaryDirectory();
  const authority = await clusterAuthority('secret', '12345678');
  const clientAuthorityFile = await writeAuthority(directory.path, authority);
  const config = { ...node, clientAuthorityFile };
  const identity = crossSignedIdentity(config, { current: authority, old: null }, Date.now());
  expect(identity.clientAuthorities).toBe(readFileSync(clientAuthorityFile, 'utf8'));
  expect(isReplaced(config, identity)).toBe(false);

  writeFileSync(clientAuthorityFile, `${identity.clientAuthorities}no certificate`);
  expect(isReplaced(config, identity)).toBe(true);
  writeFileSync(clientAuthorityFile, 'no certificate');
  expect(() => readClientAuthorities(clientAuthorityFile)).toThrow(/clientAuthorityFile .*ca\.pem/);
});
