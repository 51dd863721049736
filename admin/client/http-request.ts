import { type IncomingMessage, request as requestHttp } from 'node:http';
import { type RequestOptions, request as requestHttps } from 'node:https';
import { scaledDeadline } from '../../base/deadline.ts';

/** One request to an admin port, from a node or from a tool. */
export interface HttpRequest {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  /** Sent as JSON with `POST`. A request without a body is a `GET`. */
  readonly body?: object | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly signal?: AbortSignal | undefined;
  /** How to verify the server, and an agent if connections are reused. Null: plain HTTP. */
  readonly tls: RequestOptions | null;
}

const connectTimeoutMs = scaledDeadline(10_000);
/** The limit for requests that have no deadline of their own, such as streams. */
const idleTimeoutMs = 300_000;

/** Resolves when the headers of the response have arrived. Never retries. */
export function sendHttp(request: HttpRequest): Promise<IncomingMessage> {
  const { host, port, path, body, headers, signal, tls } = request;
  const response = Promise.withResolvers<IncomingMessage>();
  const outgoing = (tls === null ? requestHttp : requestHttps)({
    agent: false,
    ...tls,
    host,
    port,
    path,
    signal,
    timeout: connectTimeoutMs,
    method: body === undefined ? 'GET' : 'POST',
    headers: { ...headers, ...(body !== undefined && { 'content-type': 'application/json' }) },
  });
  // This timeout replaces the first one as soon as the socket is connected.
  outgoing.setTimeout(idleTimeoutMs, () => outgoing.destroy(new Error('no answer in time')));
  outgoing.on('error', response.reject);
  outgoing.once('response', response.resolve);
  outgoing.end(body === undefined ? undefined : JSON.stringify(body));
  return response.promise;
}

/** The same request with the result of `fetch`, which itself accepts no certificate authority. */
export async function fetchHttp(request: HttpRequest): Promise<Response> {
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
  return new Response(body, { status: message.statusCode ?? 0 });
}

/** TLS that verifies the node against `authority` (PEM). Without one, any certificate passes. */
export function tlsOfClient(authority: string | undefined): RequestOptions {
  return authority === undefined ? { rejectUnauthorized: false } : { ca: authority };
}
