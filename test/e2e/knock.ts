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

// Says what each port of a node answers to a client without a password or a certificate.
// Arguments: the host, and a port for each line of the answer.

const [host = '', ...ports] = process.argv.slice(2);
const silenceMs = 2000;

/** What comes first, or within the silence after that was said; null: nothing. */
async function firstWords(port: number, said: string | null): Promise<Buffer | null> {
  const socket = connect({ host, port });
  try {
    const signal = AbortSignal.timeout(silenceMs);
    if (said !== null) socket.write(said);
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

/** Whether TLS goes on behind the handshake, in which this client shows no certificate. */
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
  const greeting = (await firstWords(port, null))?.subarray(wireHeaderBytes);
  if (greeting?.[0] === ResponseHeader.err) return /PROXY_\w+/.exec(greeting.toString())?.[0] ?? '';
  if (greeting !== undefined) {
    const { capabilities } = readGreeting(greeting);
    return `a log-in of MySQL ${(capabilities & Capability.ssl) === 0 ? 'without' : 'with'} TLS`;
  }
  const request = `GET /status HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`;
  const response = await firstWords(port, request);
  const [line = ''] = response?.toString().split('\r\n', 1) ?? [];
  if (line.startsWith('HTTP/')) return line;
  return (await letsInWithoutCertificate(port)) ? 'TLS' : 'nothing without a certificate';
}

for (const port of ports.map(Number)) {
  const answer = await answerOf(port).catch((thrown: unknown) => codeOf(thrown));
  process.stdout.write(`${answer}\n`);
}
process.exit();
