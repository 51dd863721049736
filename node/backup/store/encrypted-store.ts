import { createCipheriv, createDecipheriv, randomBytes, scryptSync } from 'node:crypto';
import { utf8 } from '../../../base/bytes.ts';
import { BackupError } from '../errors.ts';
import type { ObjectStore } from './object-store.ts';

/**
 * The key record is the only object in the clear: the salt, and an empty object sealed with the
 * key.
 */
const saltName = 'encryption.v1';
/** Nothing can be decrypted without the salt, so it is stored twice. */
const saltCopyName = 'encryption.copy.v1';
const cipher = 'aes-256-gcm';
const [saltBytes, nonceBytes, tagBytes] = [32, 12, 16];
const cost = { cost: 2 ** 16, maxmem: 128 * 1024 * 1024 };

/**
 * Wraps the store in encryption, or checks that it is unencrypted if `secret` is null. Each object
 * is authenticated together with its name, so that none can be changed or swapped. Rejects with
 * BACKUP_KEY.
 */
export async function withEncryption(
  store: ObjectStore,
  secret: string | null,
): Promise<ObjectStore> {
  const { location } = store;
  const names = [saltName, saltCopyName];
  const records = await Promise.all(names.map((name) => store.get(name)));
  const found = records.filter((one) => one !== null);
  if (secret === null) {
    if (found.length === 0) return store;
    throw new BackupError('BACKUP_KEY', `${location} is encrypted: give --key-file`);
  }
  if (found.length === 0 && (await store.list()).length > 0)
    throw new BackupError(
      'BACKUP_KEY',
      `${location} is not encrypted (it has no ${saltName}): leave --key-file out, or give a new location`,
    );
  const opened = found.length === 0 ? newKey(secret) : keyOf(found, secret);
  if (opened === null)
    throw new BackupError('BACKUP_KEY', `${location} is encrypted with another key`);
  const { key, record } = opened;
  let unwritten = names.filter(
    (_, at) => Buffer.compare(records[at] ?? new Uint8Array(0), record) !== 0,
  );
  const [original = null, duplicate = null] = names.map((name) =>
    found.length > 0 && unwritten.includes(name) ? name : null,
  );
  // Two backups that begin at once have made different keys, and only one of them may be stored.
  const checkKeyIsOwn = async (): Promise<void> => {
    const now = found.length > 0 ? [] : await Promise.all(names.map((name) => store.get(name)));
    if (now.every((one) => one === null || Buffer.compare(one, record) === 0)) return;
    throw new BackupError('BACKUP_FOREIGN', `another \`binraft backup\` has begun ${location}`);
  };
  const encrypted = (plain: ObjectStore): ObjectStore => ({
    ...plain,
    lostKeyRecords: { original, duplicate },
    list: async () => (await plain.list()).filter((name) => !names.includes(name)),
    get: async (name) => {
      const sealed = await plain.get(name);
      // An object that fails authentication reads as empty, so its reader reports it as damaged.
      return sealed && (unseal(key, name, sealed) ?? new Uint8Array(0));
    },
    put: async (name, bytes) => {
      for (const each of unwritten) await plain.put(each, record);
      unwritten = [];
      await plain.put(name, seal(key, name, bytes));
    },
    forWriter: async (checkOwner) => {
      const fenced = await plain.forWriter((name) =>
        names.includes(name) ? checkKeyIsOwn() : checkOwner(name),
      );
      await checkKeyIsOwn();
      return encrypted(fenced);
    },
  });
  return encrypted(store);
}

interface StoreKey {
  readonly key: Uint8Array;
  readonly record: Uint8Array;
}

function newKey(secret: string): StoreKey {
  const salt = randomBytes(saltBytes);
  const key = scryptSync(secret, salt, 32, cost);
  return { key, record: Buffer.concat([salt, seal(key, saltName, new Uint8Array(0))]) };
}

/** The key from the first record that the secret opens; null if it opens none. */
function keyOf(records: readonly Uint8Array[], secret: string): StoreKey | null {
  for (const record of records) {
    const key = scryptSync(secret, record.subarray(0, saltBytes), 32, cost);
    if (unseal(key, saltName, record.subarray(saltBytes)) !== null) return { key, record };
  }
  return null;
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
