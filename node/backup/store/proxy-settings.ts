import type { ProxyEnv } from 'node:http';
import { ipv4Number } from '../../../base/ip-address.ts';

/**
 * The proxy variables for Node's agents. They silently ignore some spellings that curl accepts: a
 * proxy without a scheme, a domain without a leading dot, a network, and a list without commas.
 */
export function proxySettings(given: {
  readonly http: string;
  readonly https: string;
  readonly exceptions: string;
}): ProxyEnv {
  const exceptions = given.exceptions.split(/[\s,]+/).filter(Boolean);
  return {
    HTTP_PROXY: withScheme(given.http),
    HTTPS_PROXY: withScheme(given.https),
    NO_PROXY: exceptions.flatMap(spellingsOf).join(),
  };
}

function withScheme(proxy: string): string {
  return proxy === '' || proxy.includes('://') ? proxy : `http://${proxy}`;
}

function spellingsOf(exception: string): readonly string[] {
  const [, address = '', bits] = /^([\d.]+)\/([12]?\d|3[0-2])$/.exec(exception) ?? [];
  const number = ipv4Number(address);
  if (number === null) return [exception, `.${exception}`];
  const size = 2 ** (32 - Number(bits));
  const first = number - (number % size);
  return [`${addressOf(first)}-${addressOf(first + size - 1)}`];
}

function addressOf(number: number): string {
  return [24, 16, 8, 0].map((shift) => (number >>> shift) & 0xff).join('.');
}
