import { ByteWriter, bytesEqual, fromUtf8 } from '../../../base/bytes.ts';
import {
  ipv4Number,
  ipv6Bytes,
  isLoopbackAddress,
  plainAddress,
} from '../../../base/ip-address.ts';

// The PROXY protocol (haproxy.org/download/1.8/doc/proxy-protocol.txt): a header at the start of a
// forwarded connection, which has the address of the original client.

export interface ClientOrigin {
  readonly address: string;
  readonly port: number;
  /** The client is connected to a binlog port, which passes its statements on without a proxy. */
  readonly isRelayed?: true;
}

/** `bytes`: length of the header, after which the client's own bytes begin. */
export type ProxyHeader =
  | { readonly kind: 'client'; readonly origin: ClientOrigin; readonly bytes: number }
  /** The connection is the sender's own, such as a health check. */
  | { readonly kind: 'sender'; readonly bytes: number }
  | { readonly kind: 'incomplete' }
  | { readonly kind: 'invalid' };

const signature = Uint8Array.of(13, 10, 13, 10, 0, 13, 10, 81, 85, 73, 84, 10);
const headBytes = signature.length + 4;
const textStart = 'PROXY ';
/** The longest header of version 1 (text), with its line ending. */
const textBytesMax = 107;
/** The longest header of version 2 (binary) that is accepted. */
export const proxyHeaderBytesMax = 1024;

const Version2 = { local: 0x20, proxy: 0x21, tcp4: 0x11, tcp6: 0x21 } as const;
/** An empty field of a type that the protocol leaves to applications. */
const relayedField = Uint8Array.of(0xe0, 0, 0);
const invalid = { kind: 'invalid' } as const;
const incomplete = { kind: 'incomplete' } as const;

export function readProxyHeader(bytes: Uint8Array): ProxyHeader {
  const known = Math.min(bytes.length, signature.length);
  if (known > 0 && bytesEqual(bytes.subarray(0, known), signature.subarray(0, known))) {
    return bytes.length < headBytes ? incomplete : readBinary(bytes);
  }
  return readText(bytes);
}

/**
 * The origin of a load balancer's client. The loopback of a balancer on another host is not this
 * node's, and must not lead to accounts at `localhost`: such a client has the balancer's address.
 */
export function balancedOrigin(
  reported: ClientOrigin | null,
  balancer: ClientOrigin,
): ClientOrigin {
  if (reported === null) return balancer;
  const isForeign = isLoopbackAddress(reported.address) && !isLoopbackAddress(balancer.address);
  return isForeign ? balancer : reported;
}

/** Writes the header that gives another node the client's address. */
export function writeProxyHeader(
  { address, port }: ClientOrigin,
  { isRelayed = false } = {},
): Uint8Array {
  const number = ipv4Number(address);
  const addresses = new ByteWriter();
  if (number !== null) addresses.bytes(bigEndian(number, 4)).zeros(4);
  else addresses.bytes(ipv6Bytes(address)).zeros(16);
  addresses.bytes(bigEndian(port, 2)).zeros(2);
  if (isRelayed) addresses.bytes(relayedField);
  const body = addresses.finish();
  return new ByteWriter()
    .bytes(signature)
    .u8(Version2.proxy)
    .u8(number === null ? Version2.tcp6 : Version2.tcp4)
    .bytes(bigEndian(body.length, 2))
    .bytes(body)
    .finish();
}

function readText(bytes: Uint8Array): ProxyHeader {
  const text = fromUtf8(bytes.subarray(0, textBytesMax));
  const end = text.indexOf('\r\n');
  if (!text.startsWith(textStart.slice(0, text.length))) return invalid;
  if (end === -1) return bytes.length < textBytesMax ? incomplete : invalid;
  const length = end + 2;
  const words = text.slice(0, end).split(' ');
  if (words[1] === 'UNKNOWN') return { kind: 'sender', bytes: length };
  const [, family, address = '', , portText = ''] = words;
  const port = /^\d{1,5}$/.test(portText) ? Number(portText) : -1;
  const isFour = family === 'TCP4' && ipv4Number(address) !== null;
  const isSix = family === 'TCP6' && shortIpv6(address) !== null;
  if (words.length !== 6 || (!isFour && !isSix) || port < 0 || port > 0xffff) return invalid;
  return client({ address, port }, length);
}

function readBinary(bytes: Uint8Array): ProxyHeader {
  const [command, family] = [bytes[signature.length], bytes[signature.length + 1]];
  const length = headBytes + numberAt(bytes, signature.length + 2, 2);
  if (length > proxyHeaderBytesMax) return invalid;
  if (bytes.length < length) return incomplete;
  if (command === Version2.local) return { kind: 'sender', bytes: length };
  const addressBytes = family === Version2.tcp4 ? 4 : 16;
  const addressesEnd = headBytes + 2 * addressBytes + 4;
  const isTcp = family === Version2.tcp4 || family === Version2.tcp6;
  if (command !== Version2.proxy || !isTcp || length < addressesEnd) return invalid;
  const source = bytes.subarray(headBytes, headBytes + addressBytes);
  const address = addressBytes === 4 ? source.join('.') : ipv6Text(source);
  const port = numberAt(bytes, headBytes + 2 * addressBytes, 2);
  const isRelayed = bytesEqual(bytes.subarray(addressesEnd, length), relayedField);
  return client({ address, port, ...(isRelayed && { isRelayed }) }, length);
}

function client(origin: ClientOrigin, bytes: number): ProxyHeader {
  return { kind: 'client', origin: { ...origin, address: plainAddress(origin.address) }, bytes };
}

function numberAt(bytes: Uint8Array, at: number, length: number): number {
  return bytes.subarray(at, at + length).reduce((number, byte) => number * 256 + byte, 0);
}

function bigEndian(number: number, length: number): Uint8Array {
  return Uint8Array.from(
    { length },
    (_, at) => Math.floor(number / 256 ** (length - 1 - at)) & 0xff,
  );
}

/** Formats an address as mysqld does. */
function ipv6Text(bytes: Uint8Array): string {
  const groups = Array.from({ length: 8 }, (_, at) => numberAt(bytes, 2 * at, 2).toString(16));
  if (/^(?:0:){5}ffff:/.test(groups.join(':'))) return bytes.subarray(12).join('.');
  return shortIpv6(groups.join(':')) ?? '';
}

/** Returns the canonical form (RFC 5952); null if the text is not an IPv6 address. */
function shortIpv6(text: string): string | null {
  const url = `http://[${text}]`;
  const isAddress = /^[0-9a-f:.]+$/i.test(text) && URL.canParse(url);
  return isAddress ? new URL(url).hostname.slice(1, -1) : null;
}
