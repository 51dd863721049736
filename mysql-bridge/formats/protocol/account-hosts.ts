import { ipv4Number } from '../../../base/ip-address.ts';
import { cachingSha2Password } from './auth/caching-sha2-password.ts';
import { nativePassword, sha256Password } from './auth/older-passwords.ts';

/** A MySQL account. An empty `user` is the anonymous account. */
export interface Account {
  readonly user: string;
  readonly host: string;
  /** The account has a TLS requirement: `REQUIRE SSL`, `X509`, `SUBJECT`, … */
  readonly needsTls: boolean;
  /** It is at `localhost`, and must not be reached through a port. */
  readonly isSocketOnly: boolean;
  readonly plugin: string;
  /** Its `authentication_string`, which is empty if it has no password. */
  readonly storedPassword: string;
  /** The hash that RETAIN CURRENT PASSWORD has kept; empty if there is none. */
  readonly retainedPassword: string;
  /** It has FAILED_LOGIN_ATTEMPTS. */
  readonly countsFailures: boolean;
  /** Its limits as JSON; null if it has none. */
  readonly settings: string | null;
}

/** The host that MySQL gives to connections on its Unix socket. */
export const localhost = 'localhost';

/** The plugins that check a password, and nothing else. */
export const passwordPlugins: readonly string[] = [
  cachingSha2Password,
  nativePassword,
  sha256Password,
];

type Name = Pick<Account, 'user' | 'host'>;

/** How a host part is compared with an address (MySQL manual, "Specifying Account Names"). */
type HostPattern =
  /** `127.0.0.1`, `10.0.0.0/8` and `10.0.0.0/255.0.0.0`. */
  | {
      readonly kind: 'network';
      readonly network: number;
      readonly mask: number;
      readonly form: 'address' | 'prefix' | 'mask';
    }
  /** Names, IPv6 addresses, and whatever has `%` or `_` in it. */
  | { readonly kind: 'text'; readonly text: string };

const wholeMask = 0xffff_ffff;
const prefixBitsMax = 32;
/** Patterns rank after every address and network. */
const forms = { address: 0, prefix: 1, mask: 2 } as const;
const nameRank = [3, 0] as const;

/**
 * Whether an account with this host part is for clients with this address. `0.0.0.0/0` is for all
 * in MySQL 8.4, and for nobody in 9.7, so it matches, and the server decides.
 */
export function matchesHost(host: string, address: string): boolean {
  const pattern = patternOf(host);
  if (pattern.kind === 'text') {
    return pattern.text === '' || isLike(address.toLowerCase(), asLike(pattern.text));
  }
  const number = ipv4Number(address);
  return number !== null && (number & pattern.mask) >>> 0 === pattern.network;
}

/** In a host, a `_` that follows a `%` stands for a character only at the very end. */
function asLike(host: string): string {
  return host.toLowerCase().replaceAll(/\\.|%[%_]+/g, (part, at: number) => {
    if (!part.startsWith('%')) return part;
    return part.includes('_') && at + part.length === host.length ? '%_' : '%';
  });
}

/**
 * Returns the account that MySQL chooses for a user at this address: the match with the most
 * specific host. Returns several if the choice is unspecified (MySQL manual, "Access Control, Stage
 * 1: Connection Verification"). The server resolves no names. With `isLocalhost`, the address also
 * has the name `localhost`. `isMysql8` adds the choice of MySQL 8.4, which, against its manual,
 * prefers `/8` to `/24`, and `0.0.0.0/0` to `%`.
 */
export function accountsFor<Row extends Name>(
  accounts: readonly Row[],
  client: { readonly user: string; readonly address: string; readonly isLocalhost?: boolean },
  isMysql8 = false,
): readonly Row[] {
  const { address, isLocalhost = false } = client;
  const matching = accounts
    .filter(({ user }) => user === client.user || user === '')
    .filter(({ host }) => matchesHost(host, address) || (isLocalhost && host === localhost));
  const chosen = bestOf(matching, rankOf);
  return isMysql8 ? [...new Set([...chosen, ...bestOf(matching, rankInMysql8)])] : chosen;
}

function bestOf<Row extends Name>(accounts: readonly Row[], rank: typeof rankOf): readonly Row[] {
  const compare = (left: Name, right: Name): number =>
    compareRanks(rank(left.host), rank(right.host)) ||
    Number(left.user === '') - Number(right.user === '');
  const [best] = accounts.toSorted(compare);
  return best === undefined ? [] : accounts.filter((each) => compare(each, best) === 0);
}

function rankInMysql8(host: string): readonly number[] {
  const pattern = patternOf(host);
  if (pattern.kind === 'text' || pattern.form !== 'prefix') return rankOf(host);
  return pattern.network === 0 ? nameRank : [forms.prefix, pattern.mask];
}

function compareRanks(left: readonly number[], right: readonly number[]): number {
  const at = left.findIndex((part, index) => part !== right[index]);
  return at === -1 ? 0 : (left[at] ?? 0) - (right[at] ?? 0);
}

/** Smaller is more specific. */
function rankOf(host: string): readonly number[] {
  const pattern = patternOf(host);
  if (pattern.kind === 'network' && pattern.mask === 0) return [5, 0];
  // MySQL ranks a network that begins at 0.0.0.0 like a name.
  if (pattern.kind === 'network' && pattern.network !== 0)
    return [forms[pattern.form], wholeMask - pattern.mask];
  // It ranks `10.0.0.1%` as the last of the addresses, and so before every network.
  const [, start = ''] = /^([\d.]+)[^\d./]/.exec(withPlainNumbers(host)) ?? [];
  if (ipv4Number(start)) return [forms.address, wholeMask];
  const wildcardAt = host.search(/(?<!\\)[%_]/);
  if (wildcardAt === -1 && host !== '') return nameRank;
  // The earlier the first wildcard, the less specific. `%` and the empty host come last.
  return [4, host === '' ? 2 : host === '%' ? 1 : -wildcardAt];
}

/** MySQL allows spaces, a sign and zeros before each number of an address or a mask. */
function withPlainNumbers(host: string): string {
  return host.replaceAll(/(?<=^|[./])\s*(?:\+|-(?=0+(?!\d)))?0*(?=\d)/g, '');
}

function patternOf(host: string): HostPattern {
  const [addressText = '', maskText, rest] = withPlainNumbers(host).split('/');
  const network = ipv4Number(addressText);
  const text = { kind: 'text', text: host } as const;
  if (network === null || rest !== undefined) return text;
  if (maskText === undefined) return { kind: 'network', network, mask: wholeMask, form: 'address' };
  const form = maskText.includes('.') ? 'mask' : 'prefix';
  const mask = form === 'mask' ? ipv4Number(maskText) : prefixMask(maskText);
  if (mask === null || !isPrefix(mask) || (mask === 0 && form === 'mask')) return text;
  return { kind: 'network', network, mask, form };
}

function prefixMask(text: string): number | null {
  if (!/^\d{1,2}$/.test(text) || Number(text) > prefixBitsMax) return null;
  return 2 ** prefixBitsMax - 2 ** (prefixBitsMax - Number(text));
}

/** A valid mask has ones followed only by zeros. */
function isPrefix(mask: number): boolean {
  const rest = ~mask >>> 0;
  return (rest & (rest + 1)) === 0;
}

/**
 * Matches like SQL's LIKE: `%` is any text, `_` is any character, and a backslash escapes them. The
 * number of steps is at most the product of both lengths.
 */
export function isLike(text: string, pattern: string): boolean {
  const parts = pattern.match(/\\?[\s\S]/g) ?? [];
  let [at, partAt] = [0, 0];
  /** The position to backtrack to if the pattern after the latest `%` does not match. */
  let retry: { readonly at: number; readonly partAt: number } | null = null;
  while (at < text.length) {
    const part = parts[partAt];
    if (part === '%') {
      partAt += 1;
      retry = { at, partAt };
    } else if (part === '_' || part?.slice(-1) === text[at]) {
      at += 1;
      partAt += 1;
    } else if (retry === null) {
      return false;
    } else {
      at = retry.at + 1;
      partAt = retry.partAt;
      retry = { at, partAt };
    }
  }
  return parts.slice(partAt).every((part) => part === '%');
}
