import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Client, credentials, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { loadSync, type MethodDefinition, type ServiceDefinition } from '@grpc/proto-loader';

// A cache of one table that is always a state that the table really had. It loads a consistent
// copy, follows the changes over gRPC, and goes on at another node when one fails. After each
// change it prints its content.
//
//   node examples/cache.ts shop.products [DATA-DIRECTORY] [HOST:PORT…]

const [table = 'shop.products', directory = 'data', ...given] = process.argv.slice(2);
const nodes = given.length > 0 ? given : ['localhost:7110', 'localhost:7210', 'localhost:7310'];

type Row = Readonly<Record<string, unknown>>;

interface ChangeEvent {
  readonly op?: 'c' | 'u' | 'd' | 'r' | 't';
  readonly before?: Row | null;
  readonly after?: Row | null;
  readonly source: { readonly key?: readonly string[] };
}

interface Batch {
  /** A JSON array. */
  readonly events: string;
  readonly cursor: string;
}

const proto = fileURLToPath(new URL('../changes/binraft.proto', import.meta.url));
const service = loadSync(proto, { defaults: true })['binraft.v1.Changes'] as ServiceDefinition;
const follow = service['Follow'] as MethodDefinition<object, Batch>;
const password = readFileSync(join(directory, 'binlog.password'), 'utf8').trim();
const metadata = new Metadata();
metadata.set('authorization', `Basic ${Buffer.from(`binlog:${password}`).toString('base64')}`);

/** The rows by their primary key. */
const cache = new Map<string, Row>();
/** Where the cache stands in the stream. Empty: it needs a new copy. */
let cursor = '';

for (let turn = 0; ; turn += 1) {
  const address = nodes[turn % nodes.length] ?? '';
  try {
    await followNode(address);
  } catch (thrown) {
    const { code, details } = thrown as ServiceError;
    // The nodes no longer have the changes after this cursor.
    if (code === status.OUT_OF_RANGE) cursor = '';
    else if (isFinal(code)) throw thrown;
    process.stderr.write(`${address}: ${details}\n`);
    await delay(250);
  }
}

function isFinal(code: status | undefined): boolean {
  const final = [status.UNAUTHENTICATED, status.INVALID_ARGUMENT, status.FAILED_PRECONDITION];
  return code === undefined || final.includes(code);
}

/** Returns when the table's definition has changed, after which the cache needs a new copy. */
async function followNode(address: string): Promise<void> {
  const tls = credentials.createSsl(readFileSync(join(directory, 'ca.pem')));
  // Without pings, a node whose host has died would look like a table that does not change.
  const client = new Client(address, tls, { 'grpc.keepalive_time_ms': 10_000 });
  const request = { tables: [table], after: cursor, copy: true };
  const { path, requestSerialize: write, responseDeserialize: read } = follow;
  const call = client.makeServerStreamRequest(path, write, read, request, metadata);
  try {
    await applyBatches(call);
    cursor = '';
  } finally {
    call.on('error', () => undefined).cancel();
    client.close();
  }
}

async function applyBatches(batches: AsyncIterable<Batch>): Promise<void> {
  let pending: ChangeEvent[] = [];
  for await (const batch of batches) {
    for (const event of JSON.parse(batch.events)) pending.push(event);
    // Without a cursor, a transaction or the copy is not complete. Readers must not see half of it.
    if (batch.cursor === '') continue;
    if (pending.some(({ op }) => op === undefined)) return;
    const hasChanged = cursor === '' || pending.length > 0;
    if (cursor === '') cache.clear();
    for (const event of pending) apply(event);
    cursor = batch.cursor;
    pending = [];
    if (hasChanged) process.stdout.write(`${JSON.stringify([...cache.values()])}\n`);
  }
}

function apply({ op, before, after, source }: ChangeEvent): void {
  const keyOf = (row: Row): string => JSON.stringify(source.key?.map((column) => row[column]));
  if (op === 't') cache.clear();
  // An update may change the key, so the old row goes first.
  if (before) cache.delete(keyOf(before));
  if (after) cache.set(keyOf(after), after);
}
