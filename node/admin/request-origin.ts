import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

/** Where a request comes from, as its connection and its headers tell. */
export interface RequestOrigin {
  readonly remoteAddress: string | undefined;
  readonly localAddress: string | undefined;
  /** The header `Host`: the name that the client knows this port by. */
  readonly host: string | undefined;
}

/**
 * Whether the request came over loopback, or has equal source and destination addresses, which no
 * packet from another host may have (RFC 1812 §5.3.7).
 */
export function isFromThisMachine({ remoteAddress, localAddress }: RequestOrigin): boolean {
  if (remoteAddress === undefined) return false;
  return remoteAddress === localAddress || /^(?:::ffff:)?127\.|^::1$/i.test(remoteAddress);
}

/**
 * Only known host names are accepted. With DNS rebinding, another site can point its own name at
 * this port, and the browser then treats its requests as same-origin.
 */
export function isOwnName(host: string | undefined, known: readonly string[]): boolean {
  if (host === undefined) return true;
  const name = host
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');
  return isIP(name) !== 0 || known.some((one) => one.toLowerCase() === name);
}

/**
 * Whether a browser sent the request for a page that this port did not serve. The browser may have
 * added a password that it remembers. Only browsers send these headers, and a page cannot set them.
 */
export function isFromOtherSite(headers: IncomingHttpHeaders): boolean {
  const { host, origin, 'sec-fetch-site': site } = headers;
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  return origin !== undefined && URL.parse(origin)?.host !== host;
}
