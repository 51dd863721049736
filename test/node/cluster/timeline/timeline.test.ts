import { appendFileSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../../base/logger.ts';
import { eventLine } from '../../../../cli/history/history-text.ts';
import type { ClusterLink } from '../../../../node/cluster/cluster-link.ts';
import type { ClusterSummary } from '../../../../node/cluster/status/cluster-summary.ts';
import { problemOf } from '../../../../node/cluster/status/problems.ts';
import { recordingLogger } from '../../../../node/cluster/timeline/logged-events.ts';
import { ChangeObserver } from '../../../../node/cluster/timeline/observed-events.ts';
import { Sampler } from '../../../../node/cluster/timeline/samples.ts';
import { EventTimeline, timelineEventsMax } from '../../../../node/cluster/timeline/timeline.ts';
import { TimelineExchange } from '../../../../node/cluster/timeline/timeline-exchange.ts';
import { TimelineFile } from '../../../../node/directory/timeline-file.ts';
import { nodeStatus } from '../../../support/node-status.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const clock = { wallMs: () => 0 };
const plain = { kind: 'node', level: 'info' } as const;

function timelineOf(self: string, run = 'a'): EventTimeline {
  return new EventTimeline({ self, run, clock });
}

function texts({ events }: Pick<EventTimeline, 'events'>): string[] {
  return events.map(({ text }) => text);
}

test('changes that every node reports appear once each, in whatever order the reports arrive', async () => {
  const states = ['on', 'off', 'on', 'off'];
  const reports = ['n1', 'n2', 'n3'].map((node, delayMs) => {
    const own = timelineOf(node);
    for (const [index, state] of states.entries())
      own.record({ ...plain, text: state, change: { subject: 'x', state } }, 10 * index + delayMs);
    return own.events;
  });
  const turns = reports.flatMap((events, node) => events.map(() => node));
  await fc.assert(
    fc.property(fc.shuffledSubarray(turns, { minLength: turns.length }), (order) => {
      const queues = reports.map((events) => [...events]);
      const merged = timelineOf('n4');
      for (const event of order.flatMap((node) => queues[node]?.shift() ?? [])) merged.add(event);
      expect(texts(merged)).toEqual(states);
    }),
  );
});

test('a cursor gives only later events, and all events after a restart', () => {
  const timeline = timelineOf('n1');
  timeline.record({ ...plain, text: 'first' }, 5);
  const { cursor } = timeline.after(null);
  timeline.record({ ...plain, text: 'earlier, learnt later' }, 1);
  expect(texts(timeline.after(cursor))).toEqual(['earlier, learnt later']);
  expect(texts(timeline.after('b.1'))).toEqual(['earlier, learnt later', 'first']);
});

test('a node is asked only if it has new events, and passes on those of a third node', async () => {
  const [own, second, third] = [timelineOf('n1'), timelineOf('n2'), timelineOf('n3')];
  third.record({ ...plain, text: 'of n3' });
  for (const event of third.events) second.add(event);
  const asked: string[] = [];
  const send = ({ id }: { id: string }, { after }: { after: string | null }) => {
    asked.push(id);
    const answered = { kind: 'answered', answer: second.after(after) };
    return Promise.resolve(id === 'n2' ? answered : { kind: 'unanswered', reason: 'down' });
  };
  const exchange = new TimelineExchange(own, {
    self: 'n1',
    members: ['n1', 'n2', 'n3'].map((id) => ({ id, host: id, adminPort: 1 })),
    hasLeft: () => false,
    link: { send } as unknown as ClusterLink,
  });
  // n3 keeps no history, so its status has no cursor.
  const statuses = [{ ...nodeStatus(), historyCursor: second.cursor }, nodeStatus({ node: 'n3' })];
  for (let polls = 0; polls < 3; polls += 1) {
    exchange.update(statuses);
    await new Promise(setImmediate);
  }
  expect([asked, texts(own)]).toEqual([['n2'], ['of n3']]);
  expect((await exchange.collect(null)).missing).toEqual([{ id: 'n3', reason: 'down' }]);
});

test('an election is recorded by its winner, with the reason', () => {
  const timeline = timelineOf('n2');
  const logger = recordingLogger(silentLogger, { self: 'n2', timeline, clock });
  const silence = 'the leader n3 was silent for 612 ms';
  logger.info('role-changed', { role: 'leader', term: 2, leader: 'n2' });
  logger.info('leader-elected', {
    leader: 'n2',
    former: 'n1',
    reason: 'n1 handed over',
    isHandedOver: true,
  });
  logger.warn('leadership-lost', { reason: 'the others held an election' });
  logger.info('leader-elected', { leader: 'n3', former: 'n2', reason: 'not recorded here' });
  logger.info('leader-elected', { leader: 'n2', former: 'n3', reason: silence });
  expect(timeline.events).toMatchObject([
    { term: 2, level: 'info', text: 'n2 was elected leader: n1 handed over' },
    { level: 'warn', text: 'n2 lost leadership: the others held an election' },
    { level: 'warn', text: `n2 was elected leader: ${silence}` },
  ]);
});

test('a switchover for data in doubt names both causes of such a doubt', () => {
  const timeline = timelineOf('n1');
  const logger = recordingLogger(silentLogger, { self: 'n1', timeline, clock });
  logger.warn('transfer-to-better-node', { why: 'data-in-doubt', outcome: 'handed-over' });
  expect(texts(timeline)).toEqual([
    'Switchover, because the leader may have damaged files, or writes that bypassed the log',
  ]);
});

test('a problem is recorded once it lasts, and is not resolved by the silence of its node', () => {
  const timeline = timelineOf('n1');
  const observer = new ChangeObserver(timeline, 'n1');
  const update = (nowMs: number, ...codes: ('disk-fills' | 'unreachable')[]): void => {
    const problems = codes.map((code) => problemOf({ code, nodes: ['n3'], text: 'why' }));
    observer.update([], { areWritesPossible: false, problems } as unknown as ClusterSummary, nowMs);
  };
  update(0, 'unreachable');
  update(5000, 'disk-fills');
  update(10_000, 'disk-fills');
  update(15_000, 'unreachable');
  update(20_000, 'unreachable');
  update(25_000);
  expect(timeline.events.map(({ at, text }) => `${Date.parse(at)} ${text}`)).toEqual([
    '5000 Problem disk-fills on n3: why',
    '15000 Problem unreachable on n3: why',
    '25000 Problem disk-fills on n3 is resolved',
    '25000 Problem unreachable on n3 is resolved',
  ]);
});

test('the commit rate and latency are those since the sample before', () => {
  const sampler = new Sampler();
  const update = (atMs: number, buckets: readonly (readonly [number, number])[]): void =>
    sampler.update([], () => ({ count: 0, sumUs: 0, buckets }), {
      monotonicMs: atMs,
      wallMs: atMs,
    });
  const old = [900_000, 1000] as const;
  update(0, [old]);
  update(1000, [old]);
  update(5000, [[2000, 90], [8000, 10], old]);
  expect(sampler.commitRate).toEqual({ perSecond: 20, p50Ms: 2, p99Ms: 8 });
  expect(sampler.after(0).map(({ atMs }) => atMs)).toEqual([5000]);
});

test('the commits of a sample do not drop to zero when the primary changes', () => {
  const sampler = new Sampler();
  const former = { ...nodeStatus(), recentCommits: { perSecond: 30, p50Ms: 2, p99Ms: 8 } };
  const proxy = { ...former.proxy, isGateOpen: true };
  const primary = { ...former, proxy, recentCommits: { perSecond: 5, p50Ms: 1, p99Ms: 3 } };
  const none = { count: 0, sumUs: 0, buckets: [] };
  sampler.update([primary, former], () => none, { monotonicMs: 1, wallMs: 1 });
  expect(sampler.after(0)).toMatchObject([{ commits: { perSecond: 35, p50Ms: 2, p99Ms: 8 } }]);
});

test('the file keeps the newest events over a restart, despite a torn line, and stays bounded', async () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'history.jsonl');
  const run = async (name: string, count: number, fromMs: number): Promise<EventTimeline> => {
    const timeline = timelineOf('n1', name);
    const file = new TimelineFile(directory.path, timeline);
    await file.open();
    for (let index = 0; index < count; index += 1)
      timeline.record({ ...plain, text: `${name}${index}` }, fromMs + index);
    await file.close();
    return timeline;
  };
  await run('a', 2, 0);
  appendFileSync(path, '\n{"id": 7}\n{"id": "to');
  await run('b', 1, 10);
  expect(texts(await run('c', 0, 0))).toEqual(['a0', 'a1', 'b0']);
  await run('d', timelineEventsMax, 100);
  await run('e', timelineEventsMax, 100_000);
  expect(readFileSync(path, 'utf8').split('\n')).toHaveLength(timelineEventsMax + 1);
  expect(texts(await run('f', 0, 0)).at(0)).toBe('e0');
});

test('an event creates no file in a data directory that was emptied', async () => {
  using directory = temporaryDirectory();
  const timeline = timelineOf('n1');
  const file = new TimelineFile(directory.path, timeline);
  await file.open();
  rmSync(join(directory.path, 'history.jsonl'));
  timeline.record({ ...plain, text: 'exited' });
  await file.close();
  expect(readdirSync(directory.path)).toEqual([]);
});

test('names in an event cannot control the terminal', () => {
  const timeline = timelineOf('n1');
  timeline.record({ ...plain, text: 'a\u001b[2Jb', by: '\u202eme' });
  const lines = timeline.events.map((event) => eventLine(event, { colours: false, columns: null }));
  expect(lines).toEqual([expect.stringMatching(/ node +a\\u001b\[2Jb \(by \\u202eme\)$/)]);
});
