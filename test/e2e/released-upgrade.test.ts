import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { basePortOf } from '../support/cluster-ports.ts';
import { fillLogUntil } from '../support/fill-log.ts';
import { mustSucceed } from '../support/run-command.ts';
import {
  expectAccountRepaired,
  expectForwarded,
  expectLocksFreed,
  expectMovesTo,
  expectPasswordChanged,
  expectRowRepaired,
  logIn,
} from './mixed-work.ts';
import { RolledCluster } from './rolled-cluster.ts';

// Goal: a roll from the last release and back loses nothing, and no link is ever without TLS.
// Method: clients write during every test, and a tap sees each connection between two nodes.

const basePort = basePortOf('released-upgrade');
let cluster: RolledCluster;

afterEach(() => {
  expect([...cluster.tap.plain]).toEqual([]);
});

describe('three servers and two witnesses that the last release has created', () => {
  beforeAll(async () => {
    const members = { servers: ['n1', 'n2', 'n3'], witnesses: ['n4', 'n5'] };
    cluster = await RolledCluster.prepared(basePort, members);
    await cluster.create('old');
    await using app = await cluster.nodes.connect('n1');
    await fillLogUntil(app, async () =>
      (await cluster.healthy()).every(({ raft }) => raft.firstIndex > 1),
    );
    await cluster.lead('n1');
  });

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test('the primary n1 and the witness n4 are upgraded', async () => {
    await cluster.underLoad((load) => cluster.roll(['n1', 'n4'], 'new', load));
  });

  describe.for([
    { version: 'this version', leader: 'n1', other: 'n2', witness: 'n5' },
    { version: 'the last release', leader: 'n2', other: 'n1', witness: 'n4' },
  ])('under a primary of $version', ({ leader, other, witness }) => {
    test('sessions move to it with their state', async () => {
      await cluster.lead(other);
      await cluster.underLoad(() => expectMovesTo(cluster, leader));
    });

    test('a check by either version repairs a replica of the other version', async () => {
      await cluster.underLoad(async () => {
        for (const asked of [leader, other])
          await expectRowRepaired(cluster, { replica: other, asked });
      });
    });

    test('an account that a statement left different is repaired', async () => {
      await cluster.underLoad(() => expectAccountRepaired(cluster, leader));
    });

    test('a password is changed', async () => {
      await cluster.underLoad(() => expectPasswordChanged(cluster, `set by ${leader}`));
    });

    test('a silent witness of the other version gives up the locks that others wait for', async () => {
      await cluster.underLoad(() => expectLocksFreed(cluster, { leader, follower: witness }));
    });

    test('a degraded node of the other version forwards sessions', async () => {
      const version = witness === 'n5' ? 'old' : 'new';
      await cluster.underLoad(() =>
        cluster.whileDegraded(witness, version, () => expectForwarded(cluster, witness)),
      );
    });
  });

  test('this version rebuilds a server and a witness from nodes of the last release', async () => {
    await cluster.underLoad(async () => {
      for (const id of ['n1', 'n4']) await cluster.rebuild(id, 'new');
    });

    expect(cluster.nodes.outputOf('n1')).toContain('"event":"clone-received"');
  });

  test('the last release rebuilds a server when all other nodes are upgraded', async () => {
    const formats = await formatsOf();

    await cluster.underLoad(async (load) => {
      await cluster.roll(['n2', 'n5'], 'new', load);
      await cluster.rebuild('n3', 'old');
    });

    expect(cluster.nodes.outputOf('n3')).toContain('"event":"clone-received"');
    expect(await formatsOf()).toEqual(formats);
  });

  test('the upgrade is finished', async () => {
    await cluster.underLoad(async (load) => {
      await cluster.roll(['n3'], 'new', load);
      await mustSucceed(['upgrade', '--finish', ...cluster.admin('n1')]);
    });
  });

  test('all nodes go back, also those that this version has rebuilt', async () => {
    await expectWayBack();

    await logIn(cluster, 'n1');
  });

  test('the tap has seen every kind of link', () => {
    const expected = [
      ...cluster.ids.flatMap((id) => [`${id} raft`, `${id} admin`]),
      ...['n1', 'n2'].flatMap((id) => [`${id} forwardReadWrite`, `${id} forwardReadOnly`]),
    ];

    expect([...cluster.tap.secured]).toEqual(expect.arrayContaining(expected));
  });
});

describe('two servers and a witness that this version has created', () => {
  beforeAll(async () => {
    cluster = await RolledCluster.prepared(basePort, { servers: ['n1', 'n2'], witnesses: ['n3'] });
    await cluster.create('new');
  });

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test('all nodes go to the last release', expectWayBack);
});

/** The last release must take none of the directories for those of an unfinished upgrade. */
async function expectWayBack(): Promise<void> {
  const formats = await formatsOf();

  await cluster.underLoad((load) => cluster.roll(cluster.ids, 'old', load));

  await cluster.released.run(['check', ...cluster.admin('n1')]);
  expect(await formatsOf()).toEqual(formats);
  for (const { node, isTlsRequired } of await cluster.healthy())
    expect({ node, isTlsRequired }).toEqual({ node, isTlsRequired: true });
}

async function formatsOf(): Promise<readonly (number | undefined)[]> {
  return (await cluster.healthy()).map(({ format }) => format?.current);
}
