import { expect, test } from 'vitest';
import { FailingChecks } from '../../../base/failing-checks.ts';
import { silentLogger } from '../../../base/logger.ts';
import type { DrainState } from '../../../node/cluster/status/node-status.ts';
import { PrimaryService, podToSelect } from '../../../node/kubernetes/primary-service.ts';
import type { SeenService } from '../../../node/kubernetes/service-api.ts';
import { logIndex, nodeId } from '../../../raft/core/types.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** One Service, without HTTP and rights. `test/deploy/kubernetes` has a real API server. */
class FakeApi {
  readonly clock = new FakeClock();
  /** What the Service has selected, oldest first. */
  readonly history: (string | null)[];
  isDown = false;
  reads = 0;
  #changed = Promise.withResolvers<void>();

  constructor(pod: string | null) {
    this.history = [pod];
  }

  set(pod: string | null): void {
    this.history.push(pod);
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  read(): Promise<SeenService> {
    this.reads += 1;
    if (this.isDown) return Promise.reject(new Error('it is down'));
    const [version, { promise }] = [this.history.length, this.#changed];
    return Promise.resolve({
      pod: this.history.at(-1) ?? null,
      changed: () => promise,
      select: (pod) => {
        const isCurrent = version === this.history.length;
        if (isCurrent) this.set(pod);
        return Promise.resolve(isCurrent);
      },
    });
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed <= ms; passed += 50) {
      if (passed > 0) this.clock.advance(50);
      await new Promise(setImmediate);
    }
  }
}

function startNode(api: FakeApi, self: string, leader: string, { isCutOff = false } = {}) {
  const raft = {
    status: { leaderId: nodeId(leader) },
    readIndexOfLeader: () =>
      isCutOff ? Promise.reject(new Error('no majority')) : Promise.resolve(logIndex(1)),
  };
  const drain = { state: 'none' as DrainState };
  const checks = new FailingChecks();
  const parts = { self, raft, drain, checks, clock: api.clock, logger: silentLogger };
  const service = new PrimaryService({ ...parts, read: () => api.read() });
  service.update();
  return { service, raft, drain, checks };
}

test.each([
  ['a leader selects itself', 'b', { leaderId: 'a' }, 'a'],
  ['a drained leader selects all', 'a', { leaderId: 'a', isInService: false }, null],
  ['a follower leaves the leader selected', 'b', { leaderId: 'b' }, 'b'],
  ['a follower never selects the leader', null, { leaderId: 'b' }, null],
  ['a follower replaces a former leader with all', 'c', { leaderId: 'b' }, null],
  ['a follower gives a new Service all pods', '', { leaderId: 'b' }, null],
  ['a node without a leader gives up its own place', 'a', { leaderId: null }, null],
  ['a node without a leader leaves that of another', 'b', { leaderId: null }, 'b'],
])('%s', (_, selected, standing, expected) => {
  expect(podToSelect(selected, { self: 'a', isInService: true, ...standing })).toBe(expected);
});

test('a change of leader is one write without delay, and then all nodes are silent', async () => {
  const api = new FakeApi('a');
  const nodes = ['a', 'b', 'c'].map((self) => startNode(api, self, 'a'));
  for (const { raft, service } of nodes) {
    raft.status.leaderId = nodeId('c');
    service.update();
  }
  await api.pass(0);
  expect(api.history).toEqual(['a', 'c']);

  await api.pass(2000);
  const { reads } = api;
  for (const { service } of nodes) service.update();
  await api.pass(30_000);
  expect(api).toMatchObject({ history: ['a', 'c'], reads });
});

test('nodes that have missed an election leave the new leader selected', async () => {
  const api = new FakeApi('c');
  for (const self of ['a', 'b']) startNode(api, self, 'a', { isCutOff: true });
  await api.pass(10_000);
  expect(api.history).toEqual(['c']);
});

test('the followers of a leader that does not select itself select all pods, once', async () => {
  const api = new FakeApi('dead');
  for (const self of ['b', 'c']) startNode(api, self, 'a');
  await api.pass(5000);
  expect(api.history).toEqual(['dead', null]);
});

test('a leader undoes the changes of others, and gives way while it is drained', async () => {
  const api = new FakeApi('a');
  const { drain, service } = startNode(api, 'a', 'a');
  await api.pass(0);
  api.set('b');
  await api.pass(500);
  for (const state of ['drained', 'none'] as const) {
    drain.state = state;
    service.update();
    await api.pass(1000);
  }
  expect(api.history).toEqual(['a', 'b', 'a', null, 'a']);
});

test('an API server that is down is a problem until it is back, and gets the latest leader', async () => {
  const api = new FakeApi('b');
  api.isDown = true;
  const { checks } = startNode(api, 'a', 'a');
  await api.pass(6000);
  expect(checks.faults).toEqual(['the update of the primary Service keeps failing: it is down']);

  api.isDown = false;
  await api.pass(2000);
  expect([api.history, checks.faults]).toEqual([['b', 'a'], []]);
});

test('a node that has closed sends nothing more', async () => {
  const api = new FakeApi('b');
  api.isDown = true;
  const { service, drain } = startNode(api, 'a', 'a');
  service.close();
  drain.state = 'stopping';
  service.update();
  await api.pass(5000);
  expect(api.reads).toBe(1);
});
