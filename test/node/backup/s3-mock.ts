import { hash } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { vi } from 'vitest';
import type { Clock } from '../../../base/clock.ts';
import type { StoreShell } from '../../../node/backup/store/store-wait.ts';
import { certificateChain } from '../../support/certificate-chain.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

// It is never undone, because a request of a failed test can outlive the test's variables.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true';

/** A clock in which every delay passes at once. */
class SkippingClock extends FakeClock {
  override delay(ms: number): Promise<void> {
    this.advance(ms);
    return Promise.resolve();
  }
}

/** A shell whose waits take no time, and the lines that it has printed. */
export function skippingShell(): StoreShell & { clock: FakeClock; lines: string[] } {
  const lines: string[] = [];
  return { clock: new SkippingClock(), terminal: { line: (text) => void lines.push(text) }, lines };
}

export interface SeenRequest {
  readonly method: string;
  /** The object's key; empty for a listing. */
  readonly key: string;
  readonly headers: IncomingMessage['headers'];
  readonly atMs: number;
  status?: number;
}

export type StoreFault =
  /** Without a code, the answer is a page of HTML, as from a load balancer. */
  | { readonly status: number; readonly code?: string; readonly headers?: Record<string, string> }
  /** The connection breaks or falls silent in the middle of the upload or of the answer. */
  | 'reset'
  | 'stall'
  /** The request takes effect, and then the connection breaks. */
  | 'lost answer';

interface Answer {
  readonly status: number;
  readonly body?: string | Uint8Array;
  readonly headers?: Record<string, string>;
}

interface MockOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /**
   * `gcs` and `r2` take one write a second for each object, and refuse the newer checksums. `gcs`
   * also ignores conditions, and answers 404 to the removal of a missing object.
   */
  readonly like?: 'amazon' | 'gcs' | 'r2';
  readonly hasTls?: boolean;
}

const pageKeys = 5;

/**
 * The bucket `backups` on loopback, by default behind TLS with a private CA. It checks the access
 * key and no signature, which the tests with MinIO do.
 */
export class S3Mock implements AsyncDisposable {
  readonly objects: Map<string, Buffer> = new Map();
  readonly seen: SeenRequest[] = [];
  /** The variables with which a process reaches this store, and nothing else. */
  readonly variables: Record<string, string> = {};
  fault: (request: SeenRequest) => StoreFault | null | Promise<StoreFault | null> = () => null;
  readonly #options: MockOptions;
  readonly #server: Server;
  readonly #directory = temporaryDirectory();
  readonly #writtenMs = new Map<string, number>();

  /** Also gives this process the variables, until the mock is disposed of. */
  static async start(options: MockOptions): Promise<S3Mock> {
    const mock = new S3Mock(options);
    await once(mock.#server.listen(0, '127.0.0.1'), 'listening');
    const endpoint = `${options.hasTls === false ? 'http' : 'https'}://localhost:${mock.port}`;
    mock.variables['AWS_ENDPOINT_URL'] = endpoint;
    useOnly(mock.variables);
    return mock;
  }

  private constructor(options: MockOptions) {
    this.#options = options;
    const { root, server } = certificateChain();
    const serve = (request: IncomingMessage, response: ServerResponse): void =>
      void this.#serve(request, response).catch(() => response.destroy());
    this.#server = options.hasTls === false ? createServer(serve) : createTlsServer(server, serve);
    writeFileSync(this.file('ca.pem'), root);
    Object.assign(this.variables, {
      AWS_ACCESS_KEY_ID: 'test',
      AWS_SECRET_ACCESS_KEY: 'test',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: this.file('config'),
      AWS_SHARED_CREDENTIALS_FILE: this.file('credentials'),
      AWS_CA_BUNDLE: this.file('ca.pem'),
    });
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  file(name: string): string {
    return join(this.#directory.path, name);
  }

  /** From now on, the requests meet these faults in turn, for `ms`. */
  failFor(ms: number, faults: readonly StoreFault[]): void {
    const endMs = this.#options.clock.monotonicMs() + ms;
    let count = 0;
    this.fault = ({ atMs }) => {
      count += 1;
      return atMs < endMs ? (faults[(count - 1) % faults.length] ?? null) : null;
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    vi.unstubAllEnvs();
    this.#server.closeAllConnections();
    await this.#server[Symbol.asyncDispose]();
    this.#directory[Symbol.dispose]();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', headers } = request;
    const url = new URL(request.url ?? '', 'http://store');
    const key = url.pathname.split('/').slice(2).join('/');
    const seen: SeenRequest = { method, key, headers, atMs: this.#options.clock.monotonicMs() };
    this.seen.push(seen);
    const fault = await this.fault(seen);
    const cut = (): void => void (fault === 'stall' || response.destroy());
    if ((fault === 'reset' || fault === 'stall') && method !== 'GET') {
      request.once('readable', cut);
      return;
    }
    const body = await buffer(request);
    const answer =
      fault === null || typeof fault === 'string'
        ? this.#answer(seen, url, body)
        : { ...refusal(fault.status, fault.code), headers: fault.headers ?? {} };
    seen.status = answer.status;
    if (fault === 'lost answer') return cut();
    const bytes = Buffer.from(answer.body ?? '');
    response.writeHead(answer.status, { 'content-length': bytes.length, ...answer.headers });
    if (typeof fault === 'string') response.write(bytes.subarray(0, bytes.length / 2), cut);
    else response.end(bytes);
  }

  #answer(seen: SeenRequest, url: URL, body: Buffer): Answer {
    const { method, key, headers } = seen;
    if (url.pathname === '/' && body.includes('Action=AssumeRole')) return assumedRole();
    if (!headers.authorization?.includes('Credential=test/'))
      return refusal(403, 'InvalidAccessKeyId');
    if (!url.pathname.startsWith('/backups/')) return refusal(404, 'NoSuchBucket');
    if (key === '') return this.#page(url.searchParams);
    if (method === 'PUT') return this.#write(seen, body);
    if (method === 'DELETE')
      return this.objects.delete(key) || this.#options.like !== 'gcs'
        ? { status: 204 }
        : refusal(404, 'NoSuchKey');
    const stored = this.objects.get(key);
    if (stored === undefined) return refusal(404, 'NoSuchKey');
    return { status: 200, body: stored, headers: { etag: tagOf(stored) } };
  }

  #write({ key, headers, atMs }: SeenRequest, body: Buffer): Answer {
    const { like = 'amazon' } = this.#options;
    if (headers['content-md5'] !== hash('md5', body, 'base64')) return refusal(400, 'BadDigest');
    const hasNewChecksum = Object.keys(headers).some((name) => /checksum|trailer/.test(name));
    if (like !== 'amazon' && hasNewChecksum) return refusal(400, 'InvalidArgument');
    const stored = this.objects.get(key);
    const tag = stored && tagOf(stored);
    const isMet = headers['if-none-match'] === '*' ? !stored : (headers['if-match'] ?? tag) === tag;
    if (like !== 'gcs' && !isMet) return refusal(412, 'PreconditionFailed');
    if (like !== 'amazon' && atMs - (this.#writtenMs.get(key) ?? -Infinity) < 1000)
      return refusal(429, like === 'gcs' ? 'SlowDown' : 'ServiceUnavailable');
    this.#writtenMs.set(key, atMs);
    this.objects.set(key, body);
    return { status: 200, headers: { etag: tagOf(body) } };
  }

  #page(query: URLSearchParams): Answer {
    const [prefix, after] = [query.get('prefix') ?? '', query.get('continuation-token') ?? ''];
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key > after);
    const page = keys.toSorted().slice(0, pageKeys);
    const next =
      keys.length > pageKeys ? `<NextContinuationToken>${page.at(-1)}</NextContinuationToken>` : '';
    const contents = page.map((key) => `<Contents><Key>${key}</Key></Contents>`).join('');
    return { status: 200, body: `<ListBucketResult>${contents}${next}</ListBucketResult>` };
  }
}

/** Gives this process these variables, and no others of AWS or for a proxy. */
export function useOnly(variables: Readonly<Record<string, string>>): void {
  for (const name of Object.keys(process.env))
    if (/^AWS_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined);
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
}

function refusal(status: number, code: string | undefined): Answer {
  const body = code
    ? `<Error><Code>${code}</Code><Message>the store says no</Message></Error>`
    : '<html><body><hr>Something is wrong</body></html>';
  return { status, body };
}

function assumedRole(): Answer {
  const expiration = `<Expiration>${new Date(Date.now() + 3_600_000).toISOString()}</Expiration>`;
  const keys = '<AccessKeyId>test</AccessKeyId><SecretAccessKey>test</SecretAccessKey>';
  const result = `<AssumeRoleResult><Credentials>${keys}${expiration}</Credentials></AssumeRoleResult>`;
  return { status: 200, body: `<AssumeRoleResponse>${result}</AssumeRoleResponse>` };
}

function tagOf(bytes: Buffer): string {
  return `"${hash('md5', bytes)}"`;
}
