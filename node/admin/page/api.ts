import { scaledDeadline } from './deadline.ts';

// Requests to the admin port that served this page.

/** An administrator's login. It is kept only in memory, and ends with the page. */
export interface PageLogin {
  readonly user: string;
  readonly password: string;
}

/** `failed`: the node did not answer, or it reported an error. */
export type PageReply<Answer> =
  | { readonly kind: 'answered'; readonly answer: Answer }
  | { readonly kind: 'failed' | 'refused' | 'unauthorized'; readonly reason: string };

const readTimeoutMs = scaledDeadline(5000);
/** Longer than a node waits for the leader to which it forwards a request. */
const changeTimeoutMs = scaledDeadline(70_000);

/** With a `body`, the request is a POST. Never rejects. */
export async function ask<Answer>(
  path: string,
  login: PageLogin | null,
  body?: object,
): Promise<PageReply<Answer>> {
  try {
    const response = await fetch(path, {
      method: body === undefined ? 'GET' : 'POST',
      body: body === undefined ? null : JSON.stringify(body),
      headers: {
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(login !== null && { authorization: authorizationOf(login) }),
      },
      // The browser must not ask for the password itself: it would keep it, and add it to requests
      // that other sites cause.
      credentials: 'omit',
      cache: 'no-store',
      signal: AbortSignal.timeout(body === undefined ? readTimeoutMs : changeTimeoutMs),
    });
    const answer = await response.json();
    if (response.ok) return { kind: 'answered', answer };
    const reason = String(answer.message);
    if (response.status === 401) return { kind: 'unauthorized', reason };
    return { kind: response.status < 500 ? 'refused' : 'failed', reason };
  } catch (thrown) {
    const isLate = thrown instanceof DOMException && thrown.name === 'TimeoutError';
    return { kind: 'failed', reason: isLate ? 'no answer in time' : 'the connection failed' };
  }
}

function authorizationOf({ user, password }: PageLogin): string {
  const bytes = new TextEncoder().encode(`${user}:${password}`);
  return `Basic ${btoa(String.fromCodePoint(...bytes))}`;
}
