import { expect, test } from 'vitest';
import type { Logger } from '../../base/logger.ts';
import type { Input } from '../../raft/core/inputs.ts';
import type { Message } from '../../raft/core/messages.ts';
import type { SnapshotMeta } from '../../raft/core/snapshot.ts';
import { logIndex, term } from '../../raft/core/types.ts';
import { SnapshotExchange } from '../../raft/snapshot-exchange.ts';
import type { SnapshotOffer, SnapshotStore } from '../../raft/snapshot-store.ts';
import { n2, settled } from './shell-fakes.ts';

function meta(index: number): SnapshotMeta {
  return { last: { term: term(1), index: logIndex(index) }, membership: null };
}

/** Holds what a test says, and installs when a test says so. */
class ScriptedStore implements SnapshotStore {
  held: SnapshotMeta | null = null;
  readonly stallMsMax = 1000;
  readonly installs: (SnapshotOffer & { readonly done: PromiseWithResolvers<SnapshotMeta> })[] = [];

  describe(): SnapshotMeta | null {
    return this.held;
  }

  install(offer: SnapshotOffer): Promise<SnapshotMeta> {
    const done = Promise.withResolvers<SnapshotMeta>();
    this.installs.push({ ...offer, done });
    return done.promise;
  }
}

function bench(store: ScriptedStore | null = new ScriptedStore()) {
  const sent: Message[] = [];
  const inputs: Input[] = [];
  const warnings: string[] = [];
  const fatal: unknown[] = [];
  let commitIndex = 0;
  const ending = new AbortController();
  const log = (event: string): void => void warnings.push(event);
  const logger = { debug: () => {}, info: () => {}, warn: log, error: log } as unknown as Logger;
  const exchange = new SnapshotExchange({
    store,
    logger,
    send: (_to, message) => sent.push(message),
    onInput: (input) => inputs.push(input),
    commitIndex: () => logIndex(commitIndex),
    tickMs: 25,
    onFatal: (error) => fatal.push(error),
    signal: ending.signal,
  });
  const offer = (coversAtLeast: number, logBase: SnapshotMeta | null = null): void =>
    exchange.offer({
      kind: 'send-snapshot',
      to: n2,
      term: term(3),
      coversAtLeast: logIndex(coversAtLeast),
      logBase,
    });
  const fetch = (index: number): void =>
    exchange.fetch({ kind: 'fetch-snapshot', from: n2, meta: meta(index) });
  const commit = (index: number): void => {
    commitIndex = index;
  };
  const tick = (count: number): void => {
    for (let done = 0; done < count; done += 1) exchange.tick();
  };
  return { store, sent, inputs, warnings, fatal, ending, offer, fetch, commit, tick };
}

test('the newest snapshot is offered, if it goes far enough', () => {
  const { store, sent, warnings, offer } = bench();

  offer(5);
  if (store !== null) store.held = meta(4);
  offer(5);
  expect(sent).toEqual([]);
  expect(warnings).toEqual(['snapshot-missing', 'snapshot-missing']);
  if (store !== null) store.held = meta(5);
  offer(5);

  expect(sent).toEqual([{ kind: 'install-snapshot', term: 3, meta: meta(5) }]);
});

test('a peer without a database is offered the start of the log, whatever snapshots exist', () => {
  const { store, sent, warnings, offer } = bench();
  const without = bench(null);

  offer(5, meta(5));
  if (store !== null) store.held = meta(7);
  offer(5, meta(5));
  without.offer(5, meta(6));

  expect(sent).toMatchObject([{ meta: meta(5) }, { meta: meta(5) }]);
  expect(without.sent).toMatchObject([{ meta: meta(6) }]);
  expect([...warnings, ...without.warnings]).toEqual([]);
});

test('the success or failure of an installation is reported to the machine', async () => {
  const { store, inputs, fetch } = bench();

  fetch(7);
  store?.installs[0]?.done.resolve(meta(7));
  await settled();
  fetch(9);
  store?.installs[1]?.done.reject(new Error('cut'));
  await settled();

  expect(inputs).toEqual([
    { kind: 'snapshot-installed', meta: meta(7) },
    { kind: 'snapshot-failed', meta: meta(9) },
  ]);
});

test('one snapshot is installed at a time', async () => {
  const { store, inputs, fetch } = bench();
  fetch(7);

  fetch(9);

  expect(inputs).toEqual([{ kind: 'snapshot-failed', meta: meta(9) }]);
  expect(store?.installs).toHaveLength(1);
  await settled();
});

test('a node without snapshots offers none and takes none, and says so', () => {
  const { sent, inputs, warnings, offer, fetch } = bench(null);

  offer(1);
  fetch(7);

  expect(sent).toEqual([]);
  expect(warnings).toEqual(['snapshot-missing']);
  expect(inputs).toEqual([{ kind: 'snapshot-failed', meta: meta(7) }]);
});

test('a failure that is caused by closing the node is not reported', async () => {
  const { store, inputs, warnings, ending, fetch } = bench();
  fetch(7);

  ending.abort();
  store?.installs[0]?.done.reject(new Error('aborted'));
  await settled();

  expect(inputs).toEqual([]);
  expect(warnings).toEqual([]);
});

test('a snapshot that the log has overtaken meanwhile is not installed over the newer state', () => {
  const { store, fetch, commit } = bench();
  fetch(5);

  commit(4);
  store?.installs[0]?.check();
  commit(5);

  expect(() => store?.installs[0]?.check()).toThrow('the log has reached entry 5 by itself');
});

test('if the store installs an older snapshot, the offer fails and the older one is reported', async () => {
  const { store, inputs, fetch } = bench();
  fetch(9);

  store?.installs[0]?.done.resolve(meta(7));
  await settled();

  expect(inputs).toEqual([
    { kind: 'snapshot-failed', meta: meta(9) },
    { kind: 'snapshot-installed', meta: meta(7) },
  ]);
});

test('a store that never ends an installation ends the node, and says so before (R11)', async () => {
  const { inputs, warnings, fatal, fetch, tick } = bench();
  fetch(7);
  await settled();

  tick(39);
  expect(warnings).toEqual(['snapshot-install-slow']);
  expect(fatal).toEqual([]);
  tick(10);

  expect(fatal).toMatchObject([{ code: 'SNAPSHOT_STUCK', exitStatus: 24 }]);
  // The fetch is never reported as ended, because the store may still change the data.
  expect(inputs).toEqual([]);
});

test('a store that is slow and goes on is waited for', async () => {
  const { store, inputs, fatal, fetch, tick } = bench();
  fetch(7);

  for (let piece = 0; piece < 3; piece += 1) {
    tick(39);
    store?.installs[0]?.check();
  }
  store?.installs[0]?.done.resolve(meta(7));
  await settled();
  tick(500);

  expect(fatal).toEqual([]);
  expect(inputs).toEqual([{ kind: 'snapshot-installed', meta: meta(7) }]);
});

test('a store that hangs at the end, when it has all bytes, ends the node as well', () => {
  const { store, fatal, fetch, tick } = bench();
  fetch(7);
  store?.installs[0]?.check();

  tick(40);

  expect(fatal).toMatchObject([{ code: 'SNAPSHOT_STUCK' }]);
});
