import { createCipheriv, createDecipheriv, randomBytes, scryptSync } from 'node:crypto';
import { utf8 } from '../../base/bytes.ts';
import { BackupError } from '../errors.ts';
import type { ObjectStore } from './object-store.ts';

/** The only object in the clear: the salt, and an empty object sealed with the key. */
const saltName = 'encryption.v1';
const cipher = 'aes-256-gcm';
const [saltBytes, nonceBytes, tagBytes] = [32, 12, 16];
const cost = { cost: 2 ** 16, maxmem: 128 * 1024 * 1024 };

/**
 * The store as it must be read and written, with a secret or without. Each object is sealed under
 * its name, so that none can be changed or put in another's place. Rejects with BACKUP_KEY.
 */
export async function withEncryption(
  store: ObjectStore,
  secret: string | null,
): Promise<ObjectStore> {
  const { place } = store;
  const found = await store.get(saltName);
  if (secret === null) {
    if (found === null) return store;
    throw new BackupError('BACKUP_KEY', `${place} is encrypted: give --key-file`);
  }
  if (found === null && (await store.list()).length > 0)
    throw new BackupError(
      'BACKUP_KEY',
      `${place} is not encrypted: leave --key-file out, or give a new place`,
    );
  const salt = found?.subarray(0, saltBytes) ?? randomBytes(saltBytes);
  const key = scryptSync(secret, salt, 32, cost);
  if (found !== null && unseal(key, saltName, found.subarray(saltBytes)) === null)
    throw new BackupError('BACKUP_KEY', `${place} is encrypted with another key`);
  let isSalted = found !== null;
  return {
    ...store,
    list: async () => (await store.list()).filter((name) => name !== saltName),
    get: async (name) => {
      const sealed = await store.get(name);
      // To its reader, an object that was changed is as damaged as one that was cut short.
      return sealed && (unseal(key, name, sealed) ?? new Uint8Array(0));
    },
    put: async (name, bytes) => {
      if (!isSalted)
        await store.put(saltName, Buffer.concat([salt, seal(key, saltName, new Uint8Array(0))]));
      isSalted = true;
      await store.put(name, seal(key, name, bytes));
    },
  };
}

function seal(key: Uint8Array, name: string, bytes: Uint8Array): Uint8Array {
  const nonce = randomBytes(nonceBytes);
  const sealing = createCipheriv(cipher, key, nonce).setAAD(utf8(name));
  return Buffer.concat([nonce, sealing.update(bytes), sealing.final(), sealing.getAuthTag()]);
}

function unseal(key: Uint8Array, name: string, sealed: Uint8Array): Uint8Array | null {
  try {
    const opening = createDecipheriv(cipher, key, sealed.subarray(0, nonceBytes), {
      authTagLength: tagBytes,
    });
    opening.setAAD(utf8(name)).setAuthTag(sealed.subarray(-tagBytes));
    const bytes = opening.update(sealed.subarray(nonceBytes, -tagBytes));
    opening.final();
    return bytes;
  } catch {
    return null;
  }
}
