import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Writes the server's TLS certificate and key, and returns the path; null if there is none. */
export async function writeIdentity(directory: string, pem: string | null): Promise<string | null> {
  if (pem === null) return null;
  const path = join(directory, 'identity.pem');
  await writeFile(path, pem, { mode: 0o600 });
  return path;
}
