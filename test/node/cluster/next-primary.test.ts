import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { takeOverMsMax } from '../../../mysql-bridge/replication/flow/backlog-limits.ts';
import { otherServers } from '../../../node/cluster/other-servers.ts';
import { RankWatch } from '../../../node/cluster/rank-watch.ts';
import { ranksIn } from '../../../node/cluster/status/rank.ts';
import { chooseSuccessor } from '../../../node/cluster/status/successor.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { primary, type TestNode } from '../../mysql-bridge/replication/role/test-bridge.ts';
import { LoneNode } from '../../raft/lone-node.ts';
import { clusterWith, type NodeChange, syncing } from '../../support/cluster-status.ts';
import { withData } from '../../support/data-states.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { ElectedNode, statusIn } from './elected-node.ts';

// Each rule of docs/operating/leader-placement.md, on each occasion on which n1 gives way.

const newer = { mysql: { version: '9.7.4' } };
const full = { space: { level: 'full', refusesWrites: false } } as const;

/** In the order of the manual: its words, and what makes a node lose by that rule. */
const rules: readonly (readonly [string, NodeChange])[] = [
  ['oldest MySQL series', newer],
  ['free space', full],
  ['in service', { drain: 'drained' }],
  ['healthy disk', syncing(300)],
  ['Trusted data', withData['in-doubt']],
  ['higher priority', { priority: 0 }],
];

type Followers = readonly [NodeChange, NodeChange];
type Occasion = (followers: Followers) => Promise<unknown> | unknown;

const occasions: Readonly<Record<string, Occasion>> = {
  'a switchover': (followers) => switchover({}, followers),
  'a drain': (followers) => switchover({ drain: 'drained' }, followers),
  'a stop': (followers) => switchover({ drain: 'stopping' }, followers),
  'a hang': (followers) =>
    reaction(followers, ({ world }) => {
      const thread = { id: 7, work: 'committing', processorMs: 0, isInDiskWait: false } as const;
      world.admin.waits = { executed: '', threads: [thread] };
    }),
  'a fault of the disk': (followers) =>
    reaction(followers, ({ world }) => {
      world.server.disk = 'the disk takes no write';
    }),
  damage: (followers) => reaction(followers, ({ bridge }) => bridge.repairs.damaged('page 4')),
  'a crash of MySQL': crash,
  'an election that n2 wins': (followers) => election('n2', followers),
  'an election that n3 wins': (followers) => election('n3', followers),
};

test('the rules are those of the manual, in its order', () => {
  const page = new URL('../../../docs/operating/leader-placement.md', import.meta.url);

  expect(readFileSync(page, 'utf8').match(/^\| \d\. .*/gm)).toEqual(
    rules.map(([words]) => expect.stringContaining(words)),
  );
});

describe.each(Object.entries({ ...occasions, 'the order of campaigns': firstToCampaign }))(
  '%s',
  (_occasion, choose) => {
    test.each(rules)('follows the rule "%s"', async (_rule, fault) => {
      const [worse, better] = [{ ...syncing(1), ...fault }, syncing(1)];

      expect([await choose([worse, better]), await choose([better, worse])]).toEqual(['n3', 'n2']);
    });

    test.each(rules.slice(0, -1))('puts "%s" above a priority', async (_rule, fault) => {
      expect(await choose([{ ...fault, priority: 100 }, syncing(1)])).toBe('n3');
    });

    test.each(['suspect', 'differs', 'damaged', 'stopped', 'discarded'] as const)(
      'passes over data in the state "%s"',
      async (state) => {
        expect(await choose([{ ...withData[state], priority: 100 }, {}])).toBe('n3');
      },
    );
  },
);

test.each(rules.slice(0, -1))('the rule "%s" outweighs all later rules', (rule, fault) => {
  const later = rules.slice(rules.findIndex(([words]) => words === rule) + 1);
  const allLater = Object.assign({}, ...later.map(([, change]) => change));

  expect(crash([fault, allLater])).toBe('n3');
});

test.each(Object.entries(occasions).filter(([name]) => !name.includes('n3')))(
  '%s does not wait for a better node that lags, or does not know its lag',
  async (_occasion, choose) => {
    for (const mysql of [{ takeOverSeconds: 20 }, { lagSeconds: null }])
      expect(await choose([{}, { priority: 9, mysql }])).toBe('n2');
  },
);

test.each(rules)(
  'after a failure, the only server left leads against "%s"',
  async (_rule, fault) => {
    const followers = [fault, withData.discarded] as const;

    expect([crash(followers), await election('n2', followers)]).toEqual(['n2', 'n2']);
  },
);

function switchover(own: NodeChange, followers: Followers) {
  const { nodes } = clusterWith(own, ...followers);
  const successor = chooseSuccessor(nodes, { self: 'n1', target: null, takeOverMsMax });
  return successor.kind === 'ready' ? successor.target : successor.reason;
}

/** The first node to which the bridge of a primary with this trouble passes leadership. */
async function reaction(followers: Followers, strike: (node: TestNode) => void) {
  await using node = await primary();
  const cluster = clusterWith({}, ...followers);
  const { raft, mysql } = statusIn(cluster, 'n1');
  const targets: unknown[] = [];
  node.world.others = otherServers(cluster, raft, mysql.version);
  node.world.raft.change({ peers: raft.peers });
  node.world.raft.abdicate = (_reason?: string, target?: string) => void targets.push(target);
  node.world.raft.transferLeadership = async (target?: string) => void targets.push(target);
  strike(node);
  await node.pass(8000);
  return targets[0];
}

/** A crash names no target, so Raft goes by the ranks of the latest poll. */
function crash(followers: Followers) {
  const leader = new LoneNode({ terms: [1] });
  leader.lead(['n2']);
  leader.persist();
  leader.step({ kind: 'set-ranks', ranks: ranksIn(clusterWith(syncing(1), ...followers)) });
  const { term, lastIndex: matchIndex } = leader.status;
  const result = { kind: 'matched', matchIndex } as const;
  for (const peer of ['n2', 'n3'])
    leader.receive(peer, {
      kind: 'append-response',
      term,
      readRound: 0,
      appliedIndex: logIndex(1),
      result,
    });
  leader.step({ kind: 'transfer-leadership', transferId: 1, target: null });
  return leader.takeSent().find(({ message }) => message.kind === 'timeout-now')?.to;
}

async function election(winner: string, followers: Followers) {
  return (await new ElectedNode(winner, clusterWith('dead', ...followers)).lead('election'))[0];
}

/** Without a leader, every node reports that it is degraded. */
function firstToCampaign(followers: Followers) {
  const leaderless = followers.map(
    (one): NodeChange => ({ ...one, mysql: { ...one.mysql, health: 'degraded' } }),
  );
  const first: string[] = [];
  for (const askedNode of ['n2', 'n3']) {
    new RankWatch({
      bridge: {
        state: { kind: 'replica' },
        letOthersGoFirst: (waits) => waits || first.push(askedNode),
      },
      transfer: () => Promise.reject(new Error('a follower transfers nothing')),
      warmUp: () => Promise.reject(new Error('a follower warms no successor')),
      pollNow: () => undefined,
      isDraining: () => false,
      clock: new FakeClock(),
      logger: silentLogger,
    }).update({ ...clusterWith('dead', ...leaderless), askedNode });
  }
  return first.join();
}
