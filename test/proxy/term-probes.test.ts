import { expect, test } from 'vitest';
import { SharedGate } from '../../proxy/shared-gate.ts';
import { probeAnswer } from '../../proxy/worker/probe-link.ts';
import { probeTickMs, TermProbes } from '../../proxy/worker/term-probes.ts';
import { nodeId } from '../../raft/core/types.ts';
import { FakeSocket } from './table-under-test.ts';

const position = { term: 7, membershipIndex: 3 };

/** The probes of a leader whose other voters, numbered from 0, have greeted. */
class Leader {
  readonly gate = SharedGate.allocate(1);
  readonly sockets: FakeSocket[] = [];
  readonly probes: TermProbes;
  fallBacks = 0;
  onTick: (() => void) | null = null;
  #nowMs = 0;

  constructor(nodes: number) {
    this.gate.setTerm(position.term);
    this.gate.setRaftPosition(position);
    const voters = Array.from({ length: nodes - 1 }, (_, port) => ({
      nodeId: nodeId(`n${port}`),
      incarnation: 100 + port,
      host: '',
      port,
    }));
    this.probes = new TermProbes(
      { ...position, needed: Math.floor(nodes / 2), voters },
      {
        gate: this.gate,
        world: {
          monotonicNs: () => BigInt(this.#nowMs * 1e6),
          whenRead: (callback) => callback(),
          every: (_ms, callback) => {
            this.onTick = callback;
            return () => {
              this.onTick = null;
            };
          },
        },
        connect: ({ port }) => {
          this.sockets[port] = new FakeSocket();
          return this.sockets[port];
        },
        onConfirmed: () => undefined,
        fallBack: () => {
          this.fallBacks += 1;
        },
      },
    );
    this.read();
    expect(this.fallBacks, 'no read waits for a connection').toBe(1);
    this.fallBacks = 0;
    this.tick();
    for (const { port } of voters) this.answer(port);
  }

  /** The result says whether the read may be answered. */
  read(): () => boolean {
    const round = this.gate.nextRound;
    this.probes.request(false);
    return () => this.gate.isConfirmed(round);
  }

  asked(): number[] {
    return this.sockets.flatMap((socket, voter) => (socket.take().length > 0 ? [voter] : []));
  }

  answer(voter: number, changes = {}): void {
    this.sockets[voter]?.say(probeAnswer({ ...position, incarnation: 100 + voter, ...changes }));
  }

  tick(ms = probeTickMs): void {
    this.#nowMs += ms;
    this.onTick?.();
  }
}

test('of five nodes two others must agree, and the next probe asks only the quickest two', () => {
  const leader = new Leader(5);
  const isConfirmed = leader.read();
  expect(leader.asked()).toEqual([0, 1, 2, 3]);
  leader.answer(3);
  expect(isConfirmed()).toBe(false);
  leader.answer(1);
  expect(isConfirmed()).toBe(true);

  for (const voter of [0, 2]) leader.answer(voter);
  const next = leader.read();
  expect(leader.asked()).toEqual([1, 3]);
  leader.answer(1);
  expect(next(), 'answers to the first probe do not count again').toBe(false);
  expect(leader.fallBacks).toBe(0);
});

test('the answer to a question that left before a read does not confirm that read', () => {
  const leader = new Leader(3);
  const [first, second] = [leader.read(), leader.read()];
  for (const voter of [0, 1]) leader.answer(voter);
  expect([first(), second()]).toEqual([true, false]);
  leader.answer(0);
  expect(second()).toBe(true);
});

test.each([{ term: 8 }, { term: 6 }, { incarnation: 5 }])(
  'Raft decides if a voter answers %j',
  (changes) => {
    const leader = new Leader(3);
    const isConfirmed = leader.read();
    leader.answer(0, changes);
    expect([isConfirmed(), leader.fallBacks]).toEqual([false, 1]);
  },
);

test.each([{ term: 8 }, { membershipIndex: 9 }])(
  "Raft decides if the leader's own Raft has reached %j before the view has",
  (changes) => {
    const leader = new Leader(3);
    const isConfirmed = leader.read();
    leader.gate.setRaftPosition({ ...position, ...changes });
    leader.answer(0);
    expect([isConfirmed(), leader.fallBacks]).toEqual([false, 1]);
  },
);

test('a silent voter delays one read by two ticks, and its late answer still counts', () => {
  const leader = new Leader(3);
  leader.read();
  for (const voter of leader.asked()) leader.answer(voter);
  const delayed = leader.read();
  expect(leader.asked()).toEqual([0]);
  leader.tick();
  leader.tick();
  expect(leader.fallBacks).toBe(1);

  const next = leader.read();
  expect(leader.asked()).toEqual([1]);
  leader.answer(0);
  expect([delayed(), next()]).toEqual([true, false]);
});

test('connections that stay silent are replaced', () => {
  const leader = new Leader(3);
  const old = [...leader.sockets];
  for (let seconds = 0; seconds < 8; seconds += 1) {
    leader.read();
    leader.tick(1000);
  }
  expect([...old, ...leader.sockets].map(({ destroyed }) => destroyed)).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

test('reads that wait when the voters change go to Raft', () => {
  const leader = new Leader(3);
  leader.read();
  leader.probes.close();
  expect([leader.fallBacks, leader.onTick]).toEqual([1, null]);
});

test('no timer runs while nobody reads', () => {
  const leader = new Leader(3);
  leader.tick();
  expect(leader.onTick).toBeNull();
});
