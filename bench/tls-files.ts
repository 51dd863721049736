import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { newKeys, peerCertificate, pemOf, type Signer, withoutEnd } from '../base/x509.ts';

/**
 * Writes the CA certificate and a client certificate under the names that sysbench expects in its
 * working directory. MySQL verifies any client certificate that it is shown, so it must trust the
 * signer.
 */
export async function writeClientFiles(
  directory: string,
  { server, client }: { readonly server: string; readonly client: Signer },
): Promise<void> {
  const { publicKey, privateKey } = newKeys();
  const subject = { organization: 'binraft', common: 'sysbench' };
  const owner = { subject, publicKey, validity: withoutEnd };
  await writeFile(join(directory, 'cacert.pem'), server);
  await writeFile(join(directory, 'client-cert.pem'), peerCertificate(owner, client));
  await writeFile(join(directory, 'client-key.pem'), pemOf(privateKey));
}
