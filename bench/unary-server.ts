import {
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import { status } from '@grpc/grpc-js';
import { codeOf, messageOf } from '../base/errors.ts';
import { encodeGrpcMessage, GrpcMessageReader } from './core/grpc-message.ts';

/** Returns the response to a request. An error reaches the caller as UNAVAILABLE. */
export type UnaryHandler = (request: Uint8Array) => Promise<Uint8Array>;

export interface UnaryServerOptions {
  readonly port: number;
  /** By path, `/package.Service/Method`. */
  readonly handlers: ReadonlyMap<string, UnaryHandler>;
  readonly requestBytesMax: number;
}

/** The flow-control window. With HTTP/2's default, a large put would stall after every 64 KiB. */
const windowBytes = 8 * 1024 * 1024;
const faultStatus = {
  'too-large': status.RESOURCE_EXHAUSTED,
  compressed: status.UNIMPLEMENTED,
  surplus: status.INTERNAL,
} as const;

/**
 * Serves unary gRPC calls on loopback, without TLS, directly on `node:http2` ("gRPC over HTTP2" in
 * the gRPC documentation). Resolves when it listens. The grpc-js server needs 50% more CPU per call
 * for unused interceptors, deadlines and statistics, and would dominate a leader's work with many
 * clients.
 */
export async function serveUnary(options: UnaryServerOptions): Promise<Http2Server> {
  const server = createServer({ settings: { initialWindowSize: windowBytes } });
  server.on('session', (session) => session.setLocalWindowSize(windowBytes));
  server.on('stream', (stream: ServerHttp2Stream, headers) => accept(stream, headers, options));
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  server.once('error', reject);
  server.listen(options.port, '127.0.0.1', resolve);
  await promise;
  server.off('error', reject);
  return server;
}

function accept(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  options: UnaryServerOptions,
): void {
  // A client that disconnects needs no response.
  stream.on('error', () => undefined);
  const path = headers[':path'] ?? '';
  const handler = options.handlers.get(path);
  if (handler === undefined) {
    refuse(stream, status.UNIMPLEMENTED, `no method ${path}`);
    return;
  }
  const reader = new GrpcMessageReader({ bytesMax: options.requestBytesMax });
  stream.on('data', (chunk: Uint8Array) => {
    const state = reader.add(chunk);
    if (state.kind === 'incomplete') return;
    stream.removeAllListeners('data');
    stream.resume();
    if (state.kind === 'fault') refuse(stream, faultStatus[state.reason], state.reason);
    else answer(stream, handler(state.message));
  });
}

function answer(stream: ServerHttp2Stream, answered: Promise<Uint8Array>): void {
  answered.then(
    (message) => {
      if (stream.destroyed) return;
      stream.respond(
        { ':status': 200, 'content-type': 'application/grpc+proto' },
        { waitForTrailers: true },
      );
      stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status.OK }));
      stream.end(encodeGrpcMessage(message));
    },
    (thrown: unknown) => {
      refuse(stream, status.UNAVAILABLE, `${codeOf(thrown) ?? 'INTERNAL'}: ${messageOf(thrown)}`);
    },
  );
}

/** Sends a trailers-only response, which has a status and no message. */
function refuse(stream: ServerHttp2Stream, code: status, details: string): void {
  if (stream.destroyed || stream.headersSent) return;
  stream.respond(
    {
      ':status': 200,
      'content-type': 'application/grpc+proto',
      'grpc-status': code,
      'grpc-message': encodeURI(details.toWellFormed()),
    },
    { endStream: true },
  );
}
