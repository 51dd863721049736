import { expect, test } from 'vitest';
import { type LogFields, silentLogger } from '../../base/logger.ts';
import type { Message } from '../../raft/core/messages.ts';
import { type NodeId, type Role, term } from '../../raft/core/types.ts';
import { ElectionCauses } from '../../raft/election-causes.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { n1, n2, n3 } from './shell-fakes.ts';

/** The view of `self`, in a cluster that n1 leads in term 1. */
class View {
  readonly clock = new FakeClock();
  readonly lines: LogFields[] = [];
  readonly causes: ElectionCauses;

  constructor(self: NodeId) {
    const write = (event: string, fields?: LogFields) => this.lines.push({ event, ...fields });
    const logger = { ...silentLogger, info: write, warn: write };
    this.causes = new ElectionCauses({ self, electionMsMin: 500, clock: this.clock, logger });
    this.become(self === n1 ? 'leader' : 'follower', 1, n1);
    this.run(5000, () =>
      self === n1 ? this.hear(n2, 'append-response') : this.hear(n1, 'append-request'),
    );
  }

  /** The process runs, and ticks every 25 ms. */
  run(ms: number, eachTick: () => void = () => undefined): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 25) {
      this.clock.advance(25);
      this.causes.observe({ kind: 'tick' });
      eachTick();
    }
  }

  hear(from: NodeId, kind: Message['kind'], fields: object = {}): void {
    const message = { kind, term: term(1), ...fields } as Message;
    this.causes.observe({ kind: 'message', from, message });
  }

  become(
    role: Role,
    inTerm: number,
    leaderId: NodeId | null,
    before: Partial<RaftStatus> = {},
  ): void {
    const earlier = { isTransferring: false, memberKind: 'voter', ...before } as const;
    this.causes.roleChanged({ role, term: term(inTerm), leaderId }, earlier);
  }
}

test.each([
  ['at once', 0],
  ['after it has run again for a moment', 100],
])(
  'a leader that is deposed %s names a stall that is shorter than the election timeout',
  (_, ms) => {
    const view = new View(n1);
    view.clock.advance(460);
    view.run(ms);

    view.become('follower', 2, null);

    expect(view.lines.at(-1)).toMatchObject({
      event: 'leadership-lost',
      term: 1,
      reason: expect.stringMatching(
        /^the others held an election; its process had not run for 4[68]\d ms$/,
      ),
    });
  },
);

test('a leader that ran all the time blames the silence of its followers, and no old stall', () => {
  const view = new View(n1);
  view.clock.advance(400);
  view.run(3000, () => view.hear(n2, 'append-response'));
  view.run(700);

  view.become('follower', 2, null);

  expect(view.lines.at(-1)).toMatchObject({
    stalledMs: 0,
    reason: 'the others held an election; its process ran, and heard no follower for 700 ms',
  });
});

test('the winner names the silence of the leader, and that its connection has closed', () => {
  const view = new View(n2);
  view.causes.observe({ kind: 'peer-unreachable', peer: n1 });
  view.run(550);

  view.become('candidate', 2, null);
  view.become('leader', 2, n2);

  expect(view.lines.at(-1)).toMatchObject({
    event: 'leader-elected',
    leader: n2,
    former: n1,
    silentMs: 550,
    reason: 'the leader n1 was silent for 550 ms, and its connection was closed',
  });
});

test('a voter names the silence, although the leader was heard again before the election ended', () => {
  const view = new View(n3);
  view.run(525);
  view.hear(n1, 'append-request');
  view.run(25);

  view.become('follower', 2, n2);

  expect(view.lines.at(-1)).toMatchObject({ reason: 'the leader n1 was silent for 525 ms' });
});

test('a follower that stalled says so, because the leader may have been fine', () => {
  const view = new View(n2);
  view.clock.advance(900);

  view.become('leader', 2, n2);

  expect(view.lines.at(-1)).toMatchObject({
    reason: 'the leader n1 was silent for 900 ms; n2 itself did not run for 900 ms',
  });
});

test('all three nodes know a switchover', () => {
  const [leader, successor, voter] = [new View(n1), new View(n2), new View(n3)];
  leader.causes.observe({ kind: 'transfer-leadership', transferId: 1, target: n2 });
  successor.hear(n1, 'timeout-now');
  voter.hear(n2, 'vote-request', { term: 2, isTransfer: true });

  leader.become('follower', 2, null, { isTransferring: true });
  successor.become('leader', 2, n2);
  voter.become('follower', 2, n2);

  expect([leader, successor, voter].map(({ lines }) => lines.at(-1))).toMatchObject([
    { event: 'leadership-ended', reason: 'it handed over', isRequested: true },
    { reason: 'n1 handed over' },
    { reason: 'n1 handed over' },
  ]);
});

test.each([
  ['it is a witness', 'witness', true],
  ['its MySQL lags behind', 'voter', true],
  ['its MySQL cannot be the primary', 'voter', false],
] as const)('a leader that hands over by itself says that %s', (cause, memberKind, isElectable) => {
  const view = new View(n1);
  view.causes.observe({ kind: 'set-electable', isElectable });

  view.become('follower', 2, null, { isTransferring: true, memberKind });

  expect(view.lines.at(-1)).toMatchObject({
    reason: `it handed over, because ${cause}`,
    isRequested: false,
  });
});
