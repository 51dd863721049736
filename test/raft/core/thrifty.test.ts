import { expect, test } from 'vitest';
import { logIndex, nodeId, term } from '../../../raft/core/types.ts';
import { config, id, LoneNode } from '../lone-node.ts';

/** n1 leads. n2 made the quorum of entry 1, and n3 answered after it. */
function leading(settings = {}): LoneNode {
  const node = new LoneNode({ config: { isThrifty: true, ...settings } });
  node.leadReady();
  node.acknowledge('n3', 1);
  node.takeSent();
  return node;
}

function appends(node: LoneNode): string[] {
  return node
    .takeSent()
    .flatMap(({ to, message }) =>
      message.kind === 'append-request' && message.entries.length > 0
        ? [`${to} ${message.entries.map(({ index }) => index)}`]
        : [],
    );
}

test('a follower that the last commit did not need gets its entries together, at the tick', () => {
  const node = leading();
  node.propose('a');
  node.propose('b');
  expect(appends(node)).toEqual(['n2 2', 'n2 3']);

  node.tick();

  expect(appends(node)).toEqual(['n3 2,3']);
});

test('an entry after an idle tick goes to all followers at once', () => {
  const node = leading();
  node.tick();

  node.propose('a');

  expect(appends(node)).toEqual(['n2 2', 'n3 2']);
});

test('a follower that stalls costs one tick, and is replaced in the quorum', () => {
  const node = leading();
  node.propose('a');
  node.persist();
  node.tick();
  node.acknowledge('n3', 2);
  expect(node.status.commitIndex).toBe(2);
  node.takeSent();

  node.propose('b');
  node.propose('c');

  expect(appends(node)).toEqual(['n2 3', 'n3 3', 'n3 4']);
});

test('a full append is not held back', () => {
  const node = leading({ appendEntriesMax: 2 });

  node.propose('a', 'b', 'c');

  expect(appends(node)).toEqual(['n2 2,3', 'n2 4', 'n3 2,3']);
});

test('a transfer does not wait for the tick', () => {
  const node = leading();
  node.propose('a');

  node.step({ kind: 'transfer-leadership', transferId: 1, target: nodeId('n3') });

  expect(appends(node)).toEqual(['n2 2', 'n3 2']);
});

test.each([
  ['is fit', { kind: 'set-server-up', isServerUp: true }, 'pre-candidate'],
  ['has no server', { kind: 'set-server-up', isServerUp: false }, 'follower'],
  ['is not electable', { kind: 'set-electable', isElectable: false }, 'follower'],
  ['stepped down', { kind: 'step-down' }, 'follower'],
] as const)(
  'a pre-vote request with a shorter log makes only a fit node campaign: this one %s',
  (_, input, role) => {
    const node = new LoneNode({ terms: [1, 1], config: { isThrifty: true } });
    node.step(input);
    node.tick(config.electionTicksMin);
    expect(node.status.role).toBe('follower');

    const question = { term: term(2), last: id(1, 1), appliedIndex: logIndex(1) };
    node.receive('n2', { kind: 'pre-vote-request', ...question });

    expect(node.status.role).toBe(role);
  },
);

test('a follower that asks for a read index does not wait for the tick', () => {
  const node = leading();
  node.propose('a');
  node.persist();
  node.acknowledge('n2', 2);
  node.takeSent();
  const inTerm = node.status.term;

  node.receive('n3', { kind: 'read-index-request', term: inTerm, readId: 1, incarnation: 1 });
  node.acknowledge('n2', 2, node.status.readRound);

  expect(appends(node)).toEqual(['n3 2']);
});
