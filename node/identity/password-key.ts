import { checkPrime, createHash, createPrivateKey } from 'node:crypto';
import { promisify } from 'node:util';
import { slowDigest } from '../../base/slow-digest.ts';

const exponent = 65_537n;
/** The key has 2,048 bits, like those that MySQL generates. */
const primeBytes = 128;
const seedBytes = 48;

const isPrime = promisify(checkPrime) as (candidate: bigint) => Promise<boolean>;

/**
 * The private RSA key with which the servers of a cluster receive passwords, as PEM. It is derived
 * from the cluster secret, so all nodes have the same one, and no log or backup holds it. Any
 * client could test guessed secrets against the public key, so the derivation is slow.
 *
 * OpenSSL takes no seed for a key, so the primes are drawn here, with SHAKE256 as the source of
 * random bits. Clients store the result, so it must never change.
 */
export async function derivePasswordKey(secret: string, clusterId: string): Promise<string> {
  const seed = await slowDigest(secret, `binraft password key ${clusterId}`, seedBytes);
  const [p, q] = await Promise.all([firstPrime(seed, 'p'), firstPrime(seed, 'q')]);
  const d = inverse(exponent, (p - 1n) * (q - 1n));
  const numbers = { n: p * q, e: exponent, d, p, q, dp: d % (p - 1n), dq: d % (q - 1n) };
  const fields = Object.entries({ ...numbers, qi: inverse(q, p) }).map(([name, value]) => [
    name,
    base64UrlOf(value),
  ]);
  const key = createPrivateKey({
    format: 'jwk',
    key: { kty: 'RSA', ...Object.fromEntries(fields) },
  });
  return key.export({ type: 'pkcs1', format: 'pem' }).toString();
}

/** About one candidate in 355 is a prime. */
async function firstPrime(seed: Buffer, name: string): Promise<bigint> {
  // With the two highest bits set, the product of two primes has its full length.
  const fixedBits = (3n << BigInt(8 * primeBytes - 2)) | 1n;
  for (let count = 0; ; count += 1) {
    const hash = createHash('shake256', { outputLength: primeBytes });
    const candidate =
      BigInt(`0x${hash.update(seed).update(`${name} ${count}`).digest('hex')}`) | fixedBits;
    if ((candidate - 1n) % exponent !== 0n && (await isPrime(candidate))) return candidate;
  }
}

/** By the extended Euclidean algorithm. The two numbers have no common divisor. */
function inverse(value: bigint, modulus: bigint): bigint {
  let [rest, nextRest] = [modulus, value % modulus];
  let [factor, nextFactor] = [0n, 1n];
  while (nextRest !== 0n) {
    const quotient = rest / nextRest;
    [rest, nextRest] = [nextRest, rest - quotient * nextRest];
    [factor, nextFactor] = [nextFactor, factor - quotient * nextFactor];
  }
  return (factor + modulus) % modulus;
}

function base64UrlOf(value: bigint): string {
  const hex = value.toString(16);
  return Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex').toString('base64url');
}
