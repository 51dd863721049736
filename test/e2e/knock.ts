import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { codeOf } from '../../base/errors.ts';
import {
  Capability,
  ResponseHeader,
  wireHeaderBytes,
} from '../../mysql-bridge/formats/protocol/constants.ts';
import { readGreeting } from '../../mysql-bridge/formats/protocol/handshake.ts';

// Prints the response of each port of a node to a client without a password or a certificate. The
// arguments are the host and the ports.

const [host = '', ...ports] = process.argv.slice(2);
const silenceMs = 2000;

/** Returns the first bytes that the port sends, or null if it stays silent. */
async function firstBytes(port: number, request: string | null): Promise<Buffer | null> {
  const socket = connect({ host, port });
  try {
    const signal = AbortSignal.timeout(silenceMs);
    if (request !== null) socket.write(request);
    const [bytes] = await Promise.race([
      once(socket, 'data', { signal }),
      once(socket, 'close', { signal }).then(() => [null]),
    ]);
    return bytes;
  } catch (thrown) {
    if (thrown instanceof Error && thrown.name === 'AbortError') return null;
    throw thrown;
  } finally {
    socket.on('error', () => undefined).destroy();
  }
}

/** Whether the TLS connection stays open after a handshake without a client certificate. */
async function letsInWithoutCertificate(port: number): Promise<boolean> {
  const socket = connectSecurely({ host, port, rejectUnauthorized: false });
  const ended = new Promise<boolean>((resolve) => {
    socket.on('error', () => resolve(false)).on('close', () => resolve(false));
  });
  const silent = new Promise<boolean>((resolve) => setTimeout(() => resolve(true), silenceMs));
  const isIn = await Promise.race([ended, silent]);
  socket.destroy();
  return isIn;
}

async function answerOf(port: number): Promise<string> {
  const greeting = (await firstBytes(port, null))?.subarray(wireHeaderBytes);
  if (greeting?.[0] === ResponseHeader.err) return /PROXY_\w+/.exec(greeting.toString())?.[0] ?? '';
  if (greeting !== undefined) {
    const { capabilities } = readGreeting(greeting);
    return `a MySQL greeting ${(capabilities & Capability.ssl) === 0 ? 'without' : 'with'} TLS`;
  }
  const request = `GET /status HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`;
  const response = await firstBytes(port, request);
  const [line = ''] = response?.toString().split('\r\n', 1) ?? [];
  if (line.startsWith('HTTP/')) return line;
  return (await letsInWithoutCertificate(port)) ? 'TLS' : 'nothing without a certificate';
}

for (const port of ports.map(Number)) {
  const answer = await answerOf(port).catch((thrown: unknown) => codeOf(thrown));
  process.stdout.write(`${answer}\n`);
}
process.exit();
