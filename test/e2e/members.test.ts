import { cpSync, renameSync, rmSync } from 'node:fs';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { answerAtTerminal, type Ended, mustSucceed, runCommand } from '../support/run-command.ts';
import { Workload } from '../support/workload.ts';

// Changes to the member list and to data directories. The log defines the membership, and a node
// with a replaced disk may not vote until the others have admitted it.

let nodes: LoneNodes;
const three = ['n1', 'n2', 'n3'];
let rows = 0;

beforeAll(async () => {
  nodes = await LoneNodes.prepared(basePortOf('members'));
  const settings = { drain: { noticeMs: 0, deadlineMs: 600_000 } };
  for (const id of [...three, 'n4', 'n5']) nodes.configure(id, settings);
  for (const id of three) nodes.start(id);
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE people');
  await app.query('CREATE TABLE people.t (id INT PRIMARY KEY)');
  await app.query('CREATE TABLE people.writes (id VARCHAR(40) PRIMARY KEY, writer_note TEXT)');
});

afterAll(() => nodes?.[Symbol.asyncDispose]());

async function insert(through: string): Promise<void> {
  await using app = await nodes.connect(through);
  rows += 1;
  await app.query('INSERT INTO people.t VALUES (?)', [rows]);
}

async function count(through: string): Promise<number> {
  await using app = await nodes.connect(through);
  const [found] = await app.query<RowDataPacket[]>('SELECT COUNT(*) AS n FROM people.t');
  return Number(found[0]?.['n']);
}

/** Waits until all three nodes vote, follow one leader and have applied its log. */
function settled(): Promise<string> {
  return eventually(async () => {
    const statuses = await Promise.all(three.map((id) => nodes.status(id)));
    const leader = statuses.find(({ proxy }) => proxy.isGateOpen);
    const isWhole = statuses.every(
      ({ raft, mysql }) =>
        raft.memberKind === 'voter' &&
        raft.leaderId === leader?.node &&
        mysql.appliedIndex === leader.raft.commitIndex,
    );
    return isWhole && leader !== undefined ? leader.node : null;
  }, 'three voters follow one leader');
}

async function readyStatus(id: string): Promise<number> {
  return (await fetch(`http://${nodes.adminAddress(id)}/ready`, { method: 'HEAD' })).status;
}

test('status shows the address of every member', async () => {
  await settled();
  const { incoming } = (await nodes.status('n1')).raft.membership;
  expect(incoming.map(({ address }) => address)).toEqual(
    three.map((id) => ({ host: '127.0.0.1', port: nodes.ports(id).raft })),
  );
});

test('a follower with an emptied directory is admitted again, without a leader change (H27)', async () => {
  await insert('n1');
  const leader = await settled();
  const { term } = (await nodes.status(leader)).raft;
  const [follower = ''] = three.filter((id) => id !== leader);
  await nodes.stop(follower);

  nodes.empty(follower);
  nodes.start(follower);

  expect(await settled()).toBe(leader);
  expect((await nodes.status(leader)).raft.term).toBe(term);
  await insert(follower);
  expect(await count(follower)).toBe(rows);
});

test('an emptied follower cannot elect a node that lacks acknowledged writes', async () => {
  const leader = await settled();
  const [behind = '', emptied = ''] = three.filter((id) => id !== leader);
  await nodes.stop(behind);
  // Only the leader and the other follower have this row.
  await insert(leader);
  await nodes.stop(leader, 'SIGKILL');
  await nodes.stop(emptied, 'SIGKILL');
  nodes.empty(emptied);

  nodes.start(emptied);
  nodes.start(behind);
  // Allow several campaigns. The two running nodes would be a majority if the emptied one could
  // vote.
  await eventually(async () => {
    const { raft, uptimeMs } = await nodes.status(behind);
    return raft.role !== 'leader' && uptimeMs > 15_000 ? true : null;
  }, 'the node that lacks a row has campaigned in vain');
  expect(await nodes.primaries()).toEqual([]);
  await eventually(async () => {
    const { problems = [] } = await nodes.status(emptied);
    return problems.some(({ code }) => code === 'not-admitted') ? true : null;
  }, 'the emptied node says that it has no vote');
  nodes.start(leader);

  await settled();
  expect(await count(behind)).toBe(rows);
});

test('a dead node can be removed and added again later, but a needed node cannot be removed', async () => {
  const leader = await settled();
  const [dead = '', needed = ''] = three.filter((id) => id !== leader);
  const runAdminCommand = (...args: readonly string[]): Promise<Ended> =>
    runCommand([...args, '--admin', nodes.adminAddress(leader)]);
  await nodes.stop(dead, 'SIGKILL');
  await eventually(async () => {
    const { peers } = (await nodes.status(leader)).raft;
    return peers.some(({ id, isConnected }) => id === dead && !isConnected) ? true : null;
  }, 'its leader misses it');

  const refused = await runAdminCommand('remove', needed);
  const removed = await runAdminCommand('remove', dead);
  await insert(leader);
  const early = await runAdminCommand('add', dead);
  nodes.start(dead);
  await settled();
  const again = await runAdminCommand('add', dead);

  expect(refused).toMatchObject({ status: 1, output: expect.stringContaining('1 of 2 voting') });
  expect(removed).toEqual({
    status: 0,
    output: `${dead} was removed from the cluster. No further node may fail.\n`,
  });
  expect(early).toMatchObject({ status: 1, output: expect.stringContaining('does not answer') });
  expect(again).toMatchObject({ status: 1, output: expect.stringContaining('a member already') });
  expect(await count(dead)).toBe(rows);
});

test('a follower that is stopped fails /ready, lets a transaction finish, and leaves no outcome unknown', async () => {
  const leader = await settled();
  const [follower = ''] = three.filter((id) => id !== leader);
  await using app = await nodes.connect(follower);
  await using writers = new Workload({
    ports: [nodes.ports(follower).readWrite],
    user: 'app',
    password: 'secret',
    writers: 2,
    table: 'people.writes',
  });
  await writers.progress(10);
  rows += 1;
  await app.query('BEGIN');
  await app.query('INSERT INTO people.t VALUES (?)', [rows]);

  const stopped = nodes.stop(follower);
  await eventually(async () => ((await readyStatus(follower)) === 503 ? true : null), 'not ready');
  await eventually(async () => {
    const { proxy } = await nodes.status(follower);
    return proxy.readWriteSessions === 1 ? true : null;
  }, 'only the session with the transaction is left');
  await app.query('COMMIT');
  await stopped;

  expect((await writers.stop()).count('unknown')).toBe(0);
  expect(await count(leader)).toBe(rows);
  nodes.start(follower);
});

test('a drained leader hands over, and takes no clients after a restart until it is undrained', async () => {
  const drained = await settled();
  const [other = ''] = three.filter((id) => id !== drained);
  const admin = ['--admin', nodes.adminAddress(other)];
  const login = { host: '127.0.0.1', port: nodes.ports(drained).readWrite };

  const output = await mustSucceed(['drain', drained, ...admin]);
  expect((await nodes.status(drained)).raft.role).toBe('follower');
  await nodes.stop(drained);
  nodes.start(drained);
  await settled();

  expect(output).toContain(`${drained} is drained, and still votes.`);
  expect(await readyStatus(drained)).toBe(503);
  await expect(createConnection(login)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  await mustSucceed(['undrain', drained, ...admin]);
  expect(await count(drained)).toBe(rows);
});

test('--dry-run and a question at a terminal say what would be lost, and change nothing', async () => {
  const leader = await settled();
  const admin = ['--admin', nodes.adminAddress(leader)];
  const before = await nodes.status(leader);
  const warning = `Warning: without ${leader}, the number of nodes that may fail drops from 1 to 0.`;

  const removal = await mustSucceed(['remove', leader, '--dry-run', ...admin]);
  const drain = await mustSucceed(['drain', leader, '--dry-run', ...admin]);
  const restart = await mustSucceed(['restart', '--dry-run', ...admin]);
  const asked = await answerAtTerminal(['remove', leader, ...admin], '[y/N]', 'n');

  expect(removal).toBe(`${warning}\nNothing was changed.\n`);
  expect(drain).toMatch(/moves the primary to another node.*Nothing was changed/s);
  expect(restart).toMatch(new RegExp(`^Would restart .*, then ${leader}\\.`));
  expect(asked).toEqual({ status: 1, output: expect.stringContaining(warning) });
  expect(await nodes.status(leader)).toMatchObject({
    raft: { membershipIndex: before.raft.membershipIndex },
    mysql: { pid: before.mysql.pid },
    drain: 'none',
  });
});

test('a leader that is removed hands over first, and can come back as a read replica', async () => {
  const leader = await settled();
  const others = three.filter((id) => id !== leader);
  const admin = ['--admin', nodes.adminAddress(others[0] ?? '')];
  const { pid } = (await nodes.status(leader)).mysql;

  const removed = await mustSucceed(['remove', leader, ...admin]);
  const added = await mustSucceed(['add', leader, '--replica', ...admin]);
  await insert(leader);

  expect(removed).toMatch(/^Warning: .* may fail drops from 1 to 0\.\n.* was removed/);
  expect(added).toContain(`${leader} is a read replica`);
  // A primary that loses leadership without a switchover restarts its MySQL.
  expect(await nodes.status(leader)).toMatchObject({
    raft: { memberKind: 'learner' },
    mysql: { role: 'replica', pid },
    drain: 'none',
  });
  await mustSucceed(['remove', leader, ...admin]);
  await mustSucceed(['add', leader, ...admin]);
  await settled();
});

test('a leader is demoted to a read replica and promoted again, and its MySQL keeps running', async () => {
  const leader = await settled();
  const admin = ['--admin', nodes.adminAddress(leader)];
  const { pid } = (await nodes.status(leader)).mysql;

  const demoted = await mustSucceed(['demote', leader, ...admin]);
  const repeated = await mustSucceed(['demote', leader, ...admin]);
  await insert(leader);
  const { memberKind } = (await nodes.status(leader)).raft;
  const promoted = await mustSucceed(['promote', leader, ...admin]);
  await settled();

  expect(demoted).toMatch(/^Warning: without the vote of .* drops from 1 to 0\.\n/);
  expect(repeated).toBe(`${leader} is a read replica. No further node may fail.\n`);
  expect(memberKind).toBe('learner');
  expect(promoted).toContain(`${leader} is a member and votes`);
  expect((await nodes.status(leader)).mysql.pid).toBe(pid);
});

test('a list of other members is refused with both lists, and makes no second primary', async () => {
  const leader = await settled();
  const [edited = ''] = three.filter((id) => id !== leader);
  await nodes.stop(edited);
  const five = [...three, 'n4', 'n5'];
  for (const id of [edited, 'n4', 'n5']) nodes.editMembers(id, five);

  for (const id of [edited, 'n4', 'n5']) nodes.start(id);
  const refused = await nodes.ended(edited);

  expect(refused.status).toBe(10);
  expect(refused.output).toContain('node.yaml: n1, n2, n3, n4, n5');
  expect(refused.output).toContain('the log:   n1, n2, n3');
  await eventually(async () => {
    const strangers = await Promise.all(['n4', 'n5'].map((id) => nodes.status(id)));
    return strangers.every(({ raft }) => raft.isRemoved) ? true : null;
  }, 'both strangers were told that they are not members');
  expect(await nodes.primaries()).toEqual([leader]);
  await insert(leader);

  nodes.editMembers(edited, three);
  nodes.start(edited);
  await settled();
  expect(await count(edited)).toBe(rows);
});

test('a data directory restored from an old copy is detected and brought up to date', async () => {
  const leader = await settled();
  const [restored = ''] = three.filter((id) => id !== leader);
  await nodes.stop(restored);
  const copy = `${nodes.directoryOf(restored)}.copy`;
  cpSync(nodes.directoryOf(restored), copy, { recursive: true });
  nodes.start(restored);
  await settled();
  for (let done = 0; done < 5; done += 1) await insert(leader);
  await settled();
  const { membershipIndex } = (await nodes.status(leader)).raft;
  await nodes.stop(restored);

  rmSync(nodes.directoryOf(restored), { recursive: true });
  renameSync(copy, nodes.directoryOf(restored));
  nodes.start(restored);

  await eventually(async () => {
    const { raft } = await nodes.status(leader);
    return raft.membershipIndex > membershipIndex ? true : null;
  }, 'the leader takes its vote away');
  await settled();
  expect(await count(restored)).toBe(rows);
});

test('a leader whose data directory is deleted ends, status says why, and no write is lost', async () => {
  const leader = await settled();
  const [other = ''] = three.filter((id) => id !== leader);

  nodes.empty(leader);

  expect((await nodes.ended(leader)).status).toBe(25);
  await insert(other);
  const { output } = await runCommand(['status', '--admin', nodes.adminAddress(other)]);
  expect(output).toMatch(/it exited with DATA_MISSING:\s+\S+\s+was\s+deleted/);
  nodes.empty(leader);
  nodes.start(leader);
  await settled();
  expect(await count(leader)).toBe(rows);
});
