import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request as requestHttps } from 'node:https';
import type { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { scaledDeadline } from '../../../base/deadline.ts';
import { lookupHost } from '../../../base/host-resolver.ts';
import { silentHosts } from '../../../base/silent-hosts.ts';
import { trustAnchors } from '../../../base/trust-anchors.ts';

// An import would also load the client behind `fetch`, which takes longer than Node's own start.
const { request: requestHttp } = process.getBuiltinModule('node:http');

/** One request to an admin port, from a node or from a tool. */
export interface HttpRequest {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  /** Sent as JSON with `POST`. A request without a body is a `GET`. */
  readonly body?: object | undefined;
  /** Makes the request a `POST` whose body flows while the response arrives. */
  readonly upload?: Readable | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The caller's own deadline. With it, the request may be silent for any time. */
  readonly signal?: AbortSignal | undefined;
  /** How to verify the server, and an agent if connections are reused. Null: plain HTTP. */
  readonly tls: RequestOptions | null;
}

/** The content type of an `upload`. The server leaves such a body to the route. */
export const uploadType = 'application/x-binraft-stream';

const connectTimeoutMs = scaledDeadline(10_000);
/** The limit for requests that have no deadline of their own, such as streams. */
const idleTimeoutMs = 300_000;

/** Resolves when the headers of the response have arrived. Never retries. */
export function sendHttp(request: HttpRequest): Promise<IncomingMessage> {
  const { host, port, path, body, upload, headers, signal, tls } = request;
  const type = upload === undefined ? body && 'application/json' : uploadType;
  const response = Promise.withResolvers<IncomingMessage>();
  const outgoing = (tls === null ? requestHttp : requestHttps)({
    agent: false,
    ...tls,
    host,
    port,
    lookup: lookupHost,
    path,
    signal,
    timeout: connectTimeoutMs,
    method: type === undefined ? 'GET' : 'POST',
    headers: { ...headers, ...(type !== undefined && { 'content-type': type }) },
  });
  // This timeout replaces the first one as soon as the socket is connected.
  const idleMs = signal === undefined ? idleTimeoutMs : 0;
  outgoing.setTimeout(idleMs, () => outgoing.destroy(new Error('no answer in time')));
  outgoing.once('socket', (socket) => {
    const watch = (): void => silentHosts.watch(socket, outgoing);
    if (socket.connecting) socket.once('connect', watch);
    else watch();
  });
  outgoing.on('error', response.reject);
  outgoing.once('response', response.resolve);
  if (upload === undefined) {
    outgoing.end(body === undefined ? undefined : JSON.stringify(body));
  } else {
    outgoing.setNoDelay();
    outgoing.flushHeaders();
    upload.pipe(outgoing);
    upload.once('close', () => outgoing.destroy());
  }
  return response.promise;
}

/** A part of `Response`, which would load that client too. */
export interface FetchedAnswer {
  readonly status: number;
  readonly ok: boolean;
  readonly body: ReadableStream<Uint8Array>;
  json(): Promise<unknown>;
}

/** The same request with a result like that of `fetch`, which accepts no certificate authority. */
export async function fetchHttp(request: HttpRequest): Promise<FetchedAnswer> {
  const message = await sendHttp(request);
  const chunks: AsyncIterator<Uint8Array> = message[Symbol.asyncIterator]();
  const body = new ReadableStream<Uint8Array>({
    async pull(controller): Promise<void> {
      const next = await chunks.next();
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: () => void message.destroy(),
  });
  const status = message.statusCode ?? 0;
  return { status, ok: status >= 200 && status < 300, body, json: () => json(body) };
}

/** TLS that verifies the node against `authority` (PEM). */
export function tlsOfClient(authority: string): RequestOptions {
  return { ca: trustAnchors(authority, 'servers') };
}
