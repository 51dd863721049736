import { createECDH, createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import { chmod, stat, writeFile } from 'node:fs/promises';
import { createSecureContext } from 'node:tls';
import { messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { type ReadFile, readBlocking } from '../../base/file-reader.ts';
import { slowDigest } from '../../base/slow-digest.ts';
import { newKeys, pemOf, type Signer, serverCertificate } from '../../base/x509.ts';
import type { TlsIdentity } from '../../proxy/options.ts';
import type { MemberConfig, NodeConfig } from '../config/config-schema.ts';
import { dataPath } from '../directory/layout.ts';
import { type Authorities, trustedCertificates, withCrossSignature } from './authorities.ts';
import { validityFrom } from './certificate-life.ts';

/** Order of the group of P-256 (FIPS 186-5, SP 800-186). */
const groupOrder = 0xffffffff_00000000_ffffffff_ffffffff_bce6faad_a7179e84_f3b9cac2_fc632551n;
/** 128 bits more than the key has, so that no key is likelier than another (FIPS 186-5, A.2.1). */
const seedBytes = 48;
const keyBytes = 32;

/** A process needs four: of two authorities, each for the current and the previous secret. */
const seedsMax = 16;
const seeds = new Map<string, Promise<Buffer>>();

/**
 * The certificate authority of a cluster. Its key is derived from the cluster secret, so no file
 * must be copied between nodes. Any client could test guessed secrets against its signatures, so
 * the derivation is slow.
 */
export async function clusterAuthority(secret: string, clusterId: string): Promise<Signer> {
  const keys = await deriveKeys(secret, `binraft authority ${clusterId}`);
  return { name: { organization: 'binraft', common: clusterId }, ...keys };
}

/**
 * The authority for certificates between nodes. Its key differs from that for clients, so no client
 * certificate can pass as a node's.
 */
export async function nodeAuthority(secret: string, clusterId: string): Promise<Signer> {
  const keys = await deriveKeys(secret, `binraft authority for nodes ${clusterId}`);
  return { name: { organization: 'binraft nodes', common: clusterId }, ...keys };
}

async function deriveKeys(
  secret: string,
  purpose: string,
): Promise<Pick<Signer, 'publicKey' | 'privateKey'>> {
  const seed = await seedOf(secret, purpose);
  const number = (BigInt(`0x${seed.toString('hex')}`) % (groupOrder - 1n)) + 1n;
  const scalar = Buffer.from(number.toString(16).padStart(2 * keyBytes, '0'), 'hex');
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(scalar);
  const point = curve.getPublicKey();
  const privateKey = createPrivateKey({
    format: 'jwk',
    key: {
      kty: 'EC',
      crv: 'P-256',
      d: scalar.toString('base64url'),
      x: point.subarray(1, 1 + keyBytes).toString('base64url'),
      y: point.subarray(1 + keyBytes).toString('base64url'),
    },
  });
  return { privateKey, publicKey: createPublicKey(privateKey) };
}

/** Derives each seed once, or a process would grow with each renewal of its certificates. */
function seedOf(secret: string, purpose: string): Promise<Buffer> {
  const key = JSON.stringify([secret, purpose]);
  return seeds.getOrInsertComputed(key, () => {
    if (seeds.size >= seedsMax) seeds.clear();
    const seed = slowDigest(secret, purpose, seedBytes);
    seed.catch(() => seeds.delete(key));
    return seed;
  });
}

/**
 * Writes the authority with which clients verify nodes, and returns the path. `old` is included
 * while it is still accepted.
 */
export async function writeAuthority(
  directory: string,
  current: Signer,
  old: Signer | null = null,
): Promise<string> {
  const path = dataPath(directory, 'authority');
  await writeFile(path, trustedCertificates({ current, old }).join(''));
  // Applications read this public certificate. A mode that somebody has chosen stays.
  if (((await stat(path)).mode & 0o777) === 0o600) await chmod(path, 0o644);
  return path;
}

/**
 * The certificate that a node shows to clients: the one in its settings, or a new one from the
 * cluster's authority. Throws FatalError CONFIG_INVALID if the configured one cannot be used.
 */
export function tlsIdentity(
  config: Pick<NodeConfig, 'node' | 'tls'> & {
    readonly members: readonly Pick<MemberConfig, 'id' | 'host'>[];
    readonly certificateNames?: readonly string[];
  },
  authority: Signer,
  nowMs: number = Date.now(),
  read: ReadFile = readBlocking,
): TlsIdentity {
  if (config.tls !== null) return givenIdentity(config.tls, read);
  const { publicKey, privateKey } = newKeys();
  const own = config.members.filter(({ id }) => id === config.node).map(({ host }) => host);
  const hosts = new Set([
    ...own,
    ...(config.certificateNames ?? []),
    'localhost',
    '127.0.0.1',
    '::1',
  ]);
  const subject = { organization: 'binraft', common: config.node };
  const owner = { subject, publicKey, validity: validityFrom(nowMs) };
  return {
    certificate: serverCertificate(owner, [...hosts], authority),
    key: pemOf(privateKey),
  };
}

/**
 * Like `tlsIdentity`, but valid under either authority, and with the authorities for client
 * certificates.
 */
export function crossSignedIdentity(
  config: Parameters<typeof tlsIdentity>[0] & Pick<NodeConfig, 'clientAuthorityFile'>,
  authorities: Authorities,
  nowMs: number,
  read: ReadFile = readBlocking,
): TlsIdentity {
  const { certificate, key } = tlsIdentity(config, authorities.current, nowMs, read);
  return {
    certificate: config.tls === null ? withCrossSignature(certificate, authorities) : certificate,
    key,
    ...(config.clientAuthorityFile !== null && {
      clientAuthorities: readClientAuthorities(config.clientAuthorityFile, read),
    }),
  };
}

/** Throws FatalError CONFIG_INVALID if the file cannot be used. */
export function readClientAuthorities(path: string, read: ReadFile = readBlocking): string {
  const text = readPem('clientAuthorityFile', path, read);
  try {
    const certificates = text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g);
    for (const certificate of certificates ?? [text]) new X509Certificate(certificate);
  } catch (cause) {
    const message = `clientAuthorityFile ${path} holds no certificates: ${messageOf(cause)}`;
    throw new FatalError('CONFIG_INVALID', message, { cause });
  }
  return text;
}

/** Throws FatalError CONFIG_INVALID if certificate or key cannot be read, or do not match. */
export function givenIdentity(
  files: NonNullable<NodeConfig['tls']>,
  read: ReadFile = readBlocking,
): TlsIdentity {
  const certificate = readPem('tls.certificateFile', files.certificateFile, read);
  const key = readPem('tls.keyFile', files.keyFile, read);
  try {
    createSecureContext({ cert: certificate, key });
    // That call accepts a key of another type than the certificate's.
    if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)))
      throw new Error('the key does not belong to the certificate');
  } catch (cause) {
    const message = `tls.certificateFile ${files.certificateFile} and tls.keyFile ${files.keyFile} cannot be used together: ${messageOf(cause)}`;
    throw new FatalError('CONFIG_INVALID', message, { cause });
  }
  return { certificate, key };
}

/**
 * Whether the configured files hold another certificate or key. Files may be missing while they are
 * replaced; the next poll checks again.
 */
export function isReplaced(
  { clientAuthorityFile, tls }: Pick<NodeConfig, 'clientAuthorityFile' | 'tls'>,
  identity: TlsIdentity | null,
  read: ReadFile = readBlocking,
): boolean {
  const files = [
    [tls?.certificateFile, identity?.certificate],
    [tls?.keyFile, identity?.key],
    [clientAuthorityFile, identity?.clientAuthorities],
  ] as const;
  try {
    return files.some(
      ([path, text]) => Boolean(path) && read(String(path)).bytes.toString() !== text,
    );
  } catch {
    return false;
  }
}

/** The files from which a node's certificates for clients are made. */
export function identityFiles({ clientAuthorityFile, tls }: NodeConfig): readonly string[] {
  return [tls?.certificateFile, tls?.keyFile, clientAuthorityFile].flatMap((path) => path ?? []);
}

function readPem(field: string, path: string, read: ReadFile): string {
  try {
    const text = read(path).bytes.toString();
    if (text.trim() === '') throw new Error(`${path} is empty`);
    return text;
  } catch (cause) {
    throw new FatalError('CONFIG_INVALID', `cannot read ${field}: ${messageOf(cause)}`, { cause });
  }
}
