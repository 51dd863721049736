import { isIP } from 'node:net';

/** An IP address or a host name, and nothing around it: no `http://`, port or brackets. */
export function isHost(text: string): boolean {
  return isIP(text) !== 0 || (/^[\w.-]+$/.test(text) && URL.canParse(`http://${text}`));
}

/** The address at which this machine reaches its own listener that is bound to `host`. */
export function ownAddress(host: string): string {
  const loopbacks: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };
  return loopbacks[plainHost(host)] ?? host;
}

/** Normalizes an address or a host name, so that all its spellings compare equal. */
export function plainHost(host: string): string {
  const inUrl = isIP(host) === 6 ? `[${host}]` : host;
  // A URL cannot contain an address with a zone, such as `fe80::1%eth0`.
  return URL.canParse(`http://${inUrl}`)
    ? new URL(`http://${inUrl}`).hostname.replace(/^\[(.*)\]$/, '$1')
    : host.toLowerCase();
}

/** Parses `host:port`, `[host]:port` or a port alone. Returns null for anything else. */
export function readAddress(
  text: string,
): { readonly host: string | null; readonly port: number } | null {
  const [, inBrackets, plain, port] = /^(?:(?:\[(.+)\]|(.+)):)?(\d{1,5})$/.exec(text) ?? [];
  return port === undefined ? null : { host: inBrackets ?? plain ?? null, port: Number(port) };
}

/** `10.0.0.1:7104`, or `[::1]:7104`: only brackets tell an IPv6 address from its port. */
export function addressText(host: string, port: number): string {
  return isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;
}
