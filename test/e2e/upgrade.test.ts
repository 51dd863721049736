import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { fillLog } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { releases } from '../support/released-data.ts';
import { ReleasedProgram } from '../support/released-program.ts';
import { type Ended, runCommand } from '../support/run-command.ts';
import { testUpgradeFrom } from './upgrade-tests.ts';

// Clusters of the two releases 0.1.0 are upgraded to this version node by node, under load. The
// first has tests of its own, because its links have no TLS.

const firstRelease = 'b4f8604';
const ids = ['n1', 'n2', 'n3'];
let released: ReleasedProgram;
let nodes: LoneNodes;

describe('release 0.1.0a', () => {
  beforeAll(async () => {
    released = new ReleasedProgram(firstRelease);
    nodes = new LoneNodes(basePortOf('upgrade'));
    nodes.allowEarlierReleases();
    for (const id of ids) nodes.start(id, released.main);
    await using app = await nodes.connect('n1');
    await app.query('CREATE DATABASE old');
    await app.query('CREATE TABLE old.t (id INT PRIMARY KEY, note VARCHAR(20))');
  });

  afterAll(async () => {
    await nodes?.[Symbol.asyncDispose]();
    released?.[Symbol.dispose]();
  });

  test('an upgrade node by node loses nothing, and each node can still go back', async () => {
    const writer = new Writer();
    const writing = writer.run();
    for (const [position, id] of ids.entries()) {
      await nodes.stop(id);
      nodes.start(id);
      await settled();
      await writer.progress();
      const old = ids.slice(position + 1);
      if (old.length === 0) break;
      const early = await requireTls();
      expect(early.status).toBe(1);
      expect(early.output).toContain('ADMIN_TLS_NOT_REQUIRED: nothing was changed');
      expect(early.output).toMatch(new RegExp(old.join('|')));
      const unfinished = await finishUpgrade();
      expect(unfinished.status).toBe(1);
      expect(unfinished.output).toContain('ADMIN_UPGRADE_NOT_FINISHED: nothing was changed');
      expect(unfinished.output).toContain('n3 runs version 0.1.0a');
    }

    const { output } = await runCommand(['status', '--admin', nodes.adminAddress('n1')]);
    expect(output.replaceAll(/\s+/g, ' ')).toContain('every node can still go back');
    for (const program of [released.main, undefined]) {
      await nodes.stop('n2');
      nodes.start('n2', program);
      const statuses = await settled();
      expect(statuses.map(({ raft }) => raft.membershipIndex)).toEqual([0, 0, 0]);
    }
    await writer.progress();
    writer.stop();
    await writing;

    await settled();
    await using app = await nodes.connect('n1');
    const [rows] = await app.query<RowDataPacket[]>('SELECT id FROM old.t');
    const found = new Set(rows.map((row) => Number(row['id'])));
    expect(writer.acknowledged.filter((id) => !found.has(id))).toEqual([]);
    expect(writer.acknowledged.length).toBeGreaterThan(20);
  });

  test('a node that is rebuilt during the upgrade raises no format, and status says that it cannot vote', async () => {
    const follower = await rebuildFollower();

    const { output } = await runCommand(['status', '--admin', nodes.adminAddress('n1')]);

    expect(output.replaceAll(/\s+/g, ' ')).toContain(`${follower} was rebuilt, and cannot vote`);
    for (const { raft, format } of await settled())
      expect([raft.membershipIndex, format?.current]).toEqual([0, 1]);
  });

  test('one command raises the formats and ends links without TLS, also for a node that is rebuilt', async () => {
    expect(await isTlsRequired()).toEqual([false, false, false]);

    const ended = await finishUpgrade();

    expect(ended).toMatchObject({
      status: 0,
      output: expect.stringContaining('The upgrade is finished on n1, n2, n3'),
    });
    expect(await isTlsRequired()).toEqual([true, true, true]);
    expect((await requireTls()).output).toContain('TLS is now required');
    const statuses = await eventually(async () => {
      const found = await Promise.all(ids.map((id) => nodes.status(id)));
      const areVoters = found.every(
        ({ raft: { membershipIndex, membership } }) =>
          membershipIndex > 0 &&
          membership.outgoing.length === 0 &&
          membership.incoming.every(({ kind }) => kind === 'voter'),
      );
      return areVoters ? found : null;
    }, 'the members are written into the log');
    for (const { raft } of statuses) {
      expect(raft.membership.incoming).toMatchObject(
        ids.map((id) => ({ id, kind: 'voter', disk: expect.stringMatching(/^[0-9a-f]{32}$/) })),
      );
    }
    const follower = await rebuildFollower();
    expect(await isTlsRequired()).toEqual([true, true, true]);
    await eventually(
      async () => ((await nodes.status(follower)).format?.current === 3 ? true : null),
      'the rebuilt node has the new format',
    );
    await nodes.stop(follower);
    nodes.start(follower, released.main);
    expect((await nodes.ended(follower)).output).toContain('has format 3, this version reads 1');
    nodes.start(follower);
  });

  test('data of the first release is snapshotted, and its log compacted', async () => {
    const leader = (await settled()).find(({ proxy }) => proxy.isGateOpen)?.node ?? '';
    const follower = ids.findLast((id) => id !== leader) ?? '';
    await nodes.stop(follower);
    nodes.configure(follower, { snapshots: { everyLogMiB: 1, kept: 2 } });
    nodes.start(follower);
    await using app = await nodes.connect(leader);
    await fillLog(app, 6);

    await eventually(async () => {
      const { status } = await runCommand([
        'snapshot',
        follower,
        '--admin',
        nodes.adminAddress(follower),
      ]);
      return status === 0 ? true : null;
    }, 'it takes a snapshot');

    const { snapshots, raft } = await eventually(async () => {
      const status = await nodes.status(follower);
      return status.raft.firstIndex > 1 ? status : null;
    }, 'its log is compacted');
    expect(snapshots?.held[0]?.index).toBeGreaterThanOrEqual(raft.firstIndex - 1);
  });
});

describe('release 0.1.0b', () => {
  testUpgradeFrom(releases['0.1.0b'], basePortOf('upgrade') + 30);
});

/** Empties the data directory of a follower, and returns its name when it has the data again. */
async function rebuildFollower(): Promise<string> {
  const leader = (await settled()).find(({ proxy }) => proxy.isGateOpen)?.node;
  const [follower = ''] = ids.filter((id) => id !== leader);
  await nodes.stop(follower);
  nodes.empty(follower);
  nodes.start(follower);
  await eventually(
    async () => ((await nodes.status(follower)).mysql.role === 'replica' ? true : null),
    'the rebuilt node is a replica',
  );
  await settled();
  return follower;
}

function finishUpgrade(): Promise<Ended> {
  return runCommand(['upgrade', '--finish', '--admin', nodes.adminAddress('n1')]);
}

function requireTls(): Promise<Ended> {
  return runCommand(['require-tls', '--admin', `127.0.0.1:${nodes.ports('n1').admin}`]);
}

async function isTlsRequired(): Promise<readonly (boolean | undefined)[]> {
  const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
  return statuses.map((status) => status.isTlsRequired);
}

/** Waits until all nodes follow one leader, and have applied its log. */
function settled(): Promise<readonly NodeStatus[]> {
  return eventually(async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    const leader = statuses.find(({ proxy }) => proxy.isGateOpen);
    const isWhole = statuses.every(
      ({ raft, mysql }) =>
        raft.leaderId === leader?.node && mysql.appliedIndex + 100 > leader.raft.commitIndex,
    );
    return isWhole ? statuses : null;
  }, 'all nodes follow one leader');
}

/** Inserts one row at a time, through any node that responds. */
class Writer {
  readonly acknowledged: number[] = [];
  #next = 0;
  #isStopped = false;

  async run(): Promise<void> {
    for (let turn = 0; !this.#isStopped; turn += 1) {
      try {
        await using app = await nodes.connect(ids[turn % ids.length] ?? 'n1');
        while (!this.#isStopped) {
          this.#next += 1;
          await app.query('INSERT INTO old.t VALUES (?, ?)', [this.#next, `row ${this.#next}`]);
          this.acknowledged.push(this.#next);
        }
      } catch {
        // This node or the leader is restarting. An unacknowledged row is not counted.
      }
    }
  }

  async progress(): Promise<void> {
    const before = this.acknowledged.length;
    await eventually(
      async () => (this.acknowledged.length > before + 5 ? true : null),
      'rows are written',
    );
  }

  stop(): void {
    this.#isStopped = true;
  }
}
