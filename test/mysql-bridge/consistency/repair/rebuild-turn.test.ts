import { expect, test } from 'vitest';
import {
  type OtherServer,
  patienceMs,
  type RebuildStage,
  rebuildTurn,
} from '../../../../mysql-bridge/consistency/repair/core/rebuild-turn.ts';

const nobody: ReadonlySet<string> = new Set();
const stuckAt = 'u:5';

function other(id: string, server: Partial<OtherServer['server']> | null = {}): OtherServer {
  const healthy = {
    isUp: true,
    isPrimary: false,
    rebuild: 'none',
    appliedIndex: 9,
    replicationStop: null,
  } as const;
  return { id, server: server === null ? null : { ...healthy, ...server } };
}

function turn(request: Partial<Parameters<typeof rebuildTurn>[0]>): unknown {
  return rebuildTurn({
    self: 'n2',
    isRunning: true,
    stuckAt,
    others: [],
    givenUp: nobody,
    ...request,
  });
}

test('a running server is rebuilt only while two other servers run, or all others if there are fewer', () => {
  const down = [other('n1'), other('n3', { isUp: false })];
  const silent = [other('n1'), other('n3', null)];

  expect(turn({ others: [other('n1'), other('n3')] })).toEqual({ kind: 'go' });
  expect(turn({ others: [other('n1')] })).toEqual({ kind: 'go' });
  expect(
    turn({ others: [other('n1'), other('n3'), other('n4', null), other('n5', null)] }),
  ).toEqual({
    kind: 'go',
  });
  for (const others of [down, silent]) {
    expect(turn({ others, givenUp: new Set(['n3']) })).toMatchObject({
      kind: 'wait',
      stage: 'wanted',
      reason: expect.stringContaining('n3'),
    });
  }
});

test('no server is rebuilt for a transaction that a rebuilt server cannot apply either', () => {
  const alike = other('n3', { replicationStop: { gtid: stuckAt, isReplayed: true } });
  const notYet = other('n3', { replicationStop: { gtid: stuckAt, isReplayed: false } });

  expect(turn({ others: [other('n1'), alike] })).toMatchObject({ kind: 'wait' });
  expect(turn({ others: [other('n1'), notYet] })).toEqual({ kind: 'go' });
});

test('a server marked for rebuild waits a limited time for rebuilding or unreachable nodes', () => {
  const busy = [other('n1'), other('n3', { isUp: false, rebuild: 'under-way' })];
  const silent = [other('n1'), other('n3', null)];

  for (const others of [busy, silent]) {
    expect(turn({ isRunning: false, stuckAt: null, others })).toMatchObject({ kind: 'wait' });
    expect(turn({ isRunning: false, stuckAt: null, others, givenUp: new Set(['n3']) })).toEqual({
      kind: 'go',
    });
  }
});

// Every order in which three nodes can publish, ask one another and decide.
test('nodes that want a rebuild at the same time get their turns one at a time', () => {
  const ids = ['n1', 'n2', 'n3'] as const;
  interface Node {
    readonly stage: RebuildStage;
    /** The replies that the node has received since it published its claim. */
    readonly received: readonly RebuildStage[];
    readonly isAt: 'idle' | 'asking' | 'building' | 'done';
  }
  const start: readonly Node[] = ids.map(() => ({ stage: 'none', received: [], isAt: 'idle' }));
  const seen = new Set<string>();
  const ends = new Set<string>();
  const queue = [start];

  for (let nodes = queue.pop(); nodes !== undefined; nodes = queue.pop()) {
    const key = JSON.stringify(nodes);
    if (seen.has(key)) continue;
    seen.add(key);
    expect(nodes.filter(({ isAt }) => isAt === 'building').length, key).toBeLessThanOrEqual(1);
    if (nodes.every(({ isAt }) => isAt === 'done')) ends.add(key);
    nodes.forEach((node, position) => {
      const next = step(nodes, node, position);
      if (next !== null) queue.push(nodes.with(position, next));
    });
  }
  expect(ends.size).toBe(1);

  function step(nodes: readonly Node[], node: Node, position: number): Node | null {
    const others = ids.filter((_, at) => at !== position);
    switch (node.isAt) {
      case 'idle':
        return { stage: 'under-way', received: [], isAt: 'asking' };
      case 'building':
        return { stage: 'none', received: [], isAt: 'done' };
      case 'done':
        return null;
      case 'asking':
        break;
    }
    if (node.received.length < others.length) {
      const asked = nodes[ids.indexOf(others[node.received.length] ?? 'n1')];
      return { ...node, received: [...node.received, asked?.stage ?? 'none'] };
    }
    const answer = rebuildTurn({
      self: ids[position] ?? '',
      isRunning: false,
      stuckAt: null,
      others: others.map((id, at) => other(id, { rebuild: node.received[at] ?? 'none' })),
      givenUp: nobody,
    });
    if (answer.kind === 'go') return { stage: 'under-way', received: [], isAt: 'building' };
    return { stage: answer.stage, received: [], isAt: 'idle' };
  }
});

test('a server marked for rebuild waits less while there is no primary', () => {
  expect(patienceMs([other('n1', { isPrimary: true }), other('n3', null)])).toBe(60_000);
  expect(patienceMs([other('n1'), other('n3', null)])).toBe(10_000);
});
