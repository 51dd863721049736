import { createHash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  NoSuchKey,
  NotFound,
  PutObjectCommand,
  type S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import type { Clock } from '../../../base/clock.ts';
import type { ConditionalOutcome, ObjectVersion } from './conditional-writes.ts';
import { conditionalPut } from './conditional-writes.ts';
import type { ObjectStore, OwnerCheck } from './object-store.ts';
import { atStore } from './object-store.ts';
import { openS3Client } from './s3-client.ts';
import { patientRetries, reasonOf, rewriteMs, statusOf } from './s3-retries.ts';
import { type StoreShell, StoreWait } from './store-wait.ts';

/** Stores without conditional writes refuse the header with one of these errors. */
const unsupportedErrors: readonly string[] = [
  'NotImplemented',
  'InvalidArgument',
  'InvalidRequest',
];

/** `s3://BUCKET/PREFIX`. `silenceMs` is the time after which a stalled request is repeated. */
export async function s3Store(
  location: string,
  shell: StoreShell,
  silenceMs = 60_000,
): Promise<ObjectStore> {
  const wait = new StoreWait(location, shell);
  const client = await atStore(`read the AWS settings for ${location}`, () =>
    openS3Client({ retryStrategy: patientRetries(wait, shell), silenceMs }),
  );
  const bucket = new Bucket(location, { client, wait, clock: shell.clock });
  const storeFor = (checkOwner: OwnerCheck): ObjectStore => ({
    location,
    waitText: () => wait.text,
    list: () => bucket.list(),
    get: (name) => bucket.get(name),
    put: (name, bytes) => bucket.put(name, bytes, checkOwner),
    remove: (name) => bucket.remove(name, checkOwner),
    forWriter: (check) => {
      const store = storeFor(check);
      const put = conditionalPut(
        {
          ...store,
          versionOf: (name) => bucket.versionOf(name),
          putIf: (name, bytes, expected) => bucket.putIf(name, bytes, expected, check),
        },
        check,
      );
      return Promise.resolve({ ...store, put });
    },
  });
  return storeFor(() => Promise.resolve());
}

interface BucketParts {
  readonly client: S3Client;
  readonly wait: StoreWait;
  readonly clock: Clock;
}

/** A middleware at this step runs once for each attempt. */
const eachAttempt = { step: 'finalizeRequest', priority: 'low' } as const;

/** An object has changed since an attempt to write it, perhaps by that attempt. */
class ChangedError extends Error {}

/**
 * The requests for the objects below a prefix. A change can be repeated minutes later, and many
 * stores ignore conditions, so the owner is checked again before each repetition.
 */
class Bucket {
  readonly #location: string;
  readonly #name: string;
  readonly #prefix: string;
  readonly #parts: BucketParts;
  /** When the objects that were written in the last second may be written again. */
  readonly #writableMs = new Map<string, number>();

  constructor(location: string, parts: BucketParts) {
    const [name = '', ...path] = location.slice('s3://'.length).split('/').filter(Boolean);
    this.#location = location;
    this.#name = name;
    this.#prefix = path.map((part) => `${part}/`).join('');
    this.#parts = parts;
  }

  async list(): Promise<readonly string[]> {
    const names: string[] = [];
    let next: string | undefined;
    do {
      const input = { Bucket: this.#name, Prefix: this.#prefix, ContinuationToken: next };
      const page = await this.#request(`list ${this.#location}`, (client, options) =>
        client.send(new ListObjectsV2Command(input), options),
      );
      for (const { Key = '' } of page.Contents ?? []) names.push(Key.slice(this.#prefix.length));
      next = page.NextContinuationToken;
    } while (next);
    return names.filter(Boolean);
  }

  get(name: string): Promise<Uint8Array | null> {
    const command = new GetObjectCommand(this.#at(name));
    let bytes: Uint8Array | undefined;
    // The body is read within the attempt, so that the SDK repeats a download that breaks.
    command.middlewareStack.add(
      (next) => async (input) => {
        const answer = await next(input);
        bytes = await answer.output.Body?.transformToByteArray();
        return answer;
      },
      eachAttempt,
    );
    return this.#request(`read ${name} in ${this.#location}`, (client, options) =>
      client.send(command, options).then(() => bytes ?? new Uint8Array(0), nullIf(NoSuchKey)),
    );
  }

  versionOf(name: string): Promise<ObjectVersion> {
    return this.#request(`read ${name} in ${this.#location}`, (client, options) =>
      client
        .send(new HeadObjectCommand(this.#at(name)), options)
        .then(({ ETag = null }) => ETag, nullIf(NotFound)),
    );
  }

  async put(name: string, bytes: Uint8Array, checkOwner: OwnerCheck): Promise<void> {
    const command = new PutObjectCommand(this.#upload(name, bytes));
    command.middlewareStack.add(
      beforeRetry(() => checkOwner(name)),
      eachAttempt,
    );
    await this.#untilWritable(name);
    await this.#request(`write to ${this.#location}`, (client, options) =>
      client.send(command, options),
    );
    this.#wrote(name);
  }

  async putIf(
    name: string,
    bytes: Uint8Array,
    expected: ObjectVersion,
    checkOwner: OwnerCheck,
  ): Promise<ConditionalOutcome> {
    const condition = expected === null ? { IfNoneMatch: '*' } : { IfMatch: expected };
    const command = new PutObjectCommand({ ...this.#upload(name, bytes), ...condition });
    // A store that refuses a large upload may close the connection before its answer is read.
    const checkUnchanged = async (): Promise<void> => {
      if ((await this.versionOf(name)) !== expected) throw new ChangedError();
      await checkOwner(name);
    };
    command.middlewareStack.add(beforeRetry(checkUnchanged), eachAttempt);
    await this.#untilWritable(name);
    const outcome = await this.#request(`write to ${this.#location}`, (client, options) =>
      client
        .send(command, options)
        .then(({ ETag = null }) => ({ kind: 'written', version: ETag }) as const, refusalOf),
    );
    if (outcome.kind === 'written' || outcome.kind === 'unknown') this.#wrote(name);
    return outcome;
  }

  async remove(name: string, checkOwner: OwnerCheck): Promise<void> {
    const command = new DeleteObjectCommand(this.#at(name));
    command.middlewareStack.add(
      beforeRetry(() => checkOwner(name)),
      eachAttempt,
    );
    await this.#request(`remove ${name} in ${this.#location}`, (client, options) =>
      client.send(command, options).catch((thrown: Error) => {
        // Unlike Amazon's store, GCS says so if the object does not exist.
        if (statusOf(thrown) !== 404 || thrown.name === 'NoSuchBucket') throw thrown;
      }),
    );
  }

  #request<Result>(
    what: string,
    send: (client: S3Client, options: { readonly abortSignal: AbortSignal }) => Promise<Result>,
  ): Promise<Result> {
    const { client, wait } = this.#parts;
    return atStore(
      what,
      () => wait.during((abortSignal) => send(client, { abortSignal })),
      reasonOf,
    );
  }

  #at(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#name, Key: this.#prefix + name };
  }

  #upload(name: string, bytes: Uint8Array): PutObjectCommand['input'] {
    // Every S3-compatible store verifies this checksum, and buckets with Object Lock demand one.
    const ContentMD5 = createHash('md5').update(bytes).digest('base64');
    return { ...this.#at(name), Body: bytes, ContentMD5 };
  }

  async #untilWritable(name: string): Promise<void> {
    const { clock } = this.#parts;
    const leftMs = (this.#writableMs.get(name) ?? 0) - clock.monotonicMs();
    if (leftMs > 0) await clock.delay(Math.ceil(leftMs));
  }

  #wrote(name: string): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const [other, atMs] of this.#writableMs) if (atMs <= nowMs) this.#writableMs.delete(other);
    this.#writableMs.set(name, nowMs + rewriteMs);
  }
}

type Handler<Input, Output> = (input: Input) => Promise<Output>;

/** A middleware for one request, which awaits `check` before every attempt but the first. */
function beforeRetry(
  check: () => Promise<void>,
): <Input, Output>(next: Handler<Input, Output>) => Handler<Input, Output> {
  let isRetry = false;
  return (next) => async (input) => {
    if (isRetry) await check();
    isRetry = true;
    return await next(input);
  };
}

function nullIf(missing: typeof NoSuchKey | typeof NotFound): (thrown: unknown) => null {
  return (thrown) => {
    if (thrown instanceof missing) return null;
    throw thrown;
  };
}

/** Classifies the failure of a conditional write, and rethrows any unrelated error. */
function refusalOf(thrown: unknown): ConditionalOutcome {
  if (thrown instanceof ChangedError) return { kind: 'unknown' };
  if (!(thrown instanceof S3ServiceException)) throw thrown;
  const { httpStatusCode: status, attempts = 1 } = thrown.$metadata;
  if (status === 412 || status === 409 || thrown.name === 'NoSuchKey')
    return { kind: attempts > 1 ? 'unknown' : 'refused' };
  if (status === 501 || unsupportedErrors.includes(thrown.name)) return { kind: 'unsupported' };
  throw thrown;
}
