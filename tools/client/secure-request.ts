import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { Readable } from 'node:stream';

export interface SecureRequest {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly method: 'GET' | 'POST';
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal;
  /** PEM: who must have signed the certificate of the node. Null: whoever answers is believed. */
  readonly authority: string | null;
}

/** As `fetch`, which takes no authority of its own. */
export async function fetchSecurely(order: SecureRequest): Promise<Response> {
  const { authority, body, headers, host, method, path, port, signal } = order;
  const answered = Promise.withResolvers<IncomingMessage>();
  const question = request({
    ...{ host, port, path, method, headers, agent: false },
    ...(signal !== undefined && { signal }),
    ...(authority === null ? { rejectUnauthorized: false } : { ca: authority }),
  });
  question.on('error', answered.reject).once('response', answered.resolve).end(body);
  const answer = await answered.promise;
  return new Response(Readable.toWeb(answer) as ReadableStream, { status: answer.statusCode ?? 0 });
}
