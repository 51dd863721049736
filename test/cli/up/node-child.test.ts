import { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { localPorts } from '../../../cli/setup/local-cluster.ts';
import { type ChildMessage, NodeChild } from '../../../cli/up/node-child.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** A process that lives and dies as a test says. */
class FakeProcess extends ChildProcess {
  override readonly connected = true;
  readonly sent: unknown[] = [];
  readonly signals: unknown[] = [];

  override send(message: unknown): boolean {
    this.sent.push(message);
    return true;
  }

  override kill(signal?: NodeJS.Signals | number): boolean {
    this.signals.push(signal);
    this.emit('exit', null, signal);
    return true;
  }

  says(message: ChildMessage): void {
    this.emit('message', message);
  }

  dies(status = 1): void {
    this.emit('exit', status, null);
  }
}

function supervised(): {
  readonly child: NodeChild;
  readonly clock: FakeClock;
  readonly processes: FakeProcess[];
  readonly reported: string[];
} & Disposable {
  const directory = temporaryDirectory();
  const clock = new FakeClock();
  const processes: FakeProcess[] = [];
  const reported: string[] = [];
  const node = {
    id: 'n1',
    ports: localPorts(7000, 1),
    configPath: join(directory.path, 'node.yaml'),
    logPath: join(directory.path, 'node.log'),
  };
  const events = {
    onProgress: (_: unknown, text: string) => reported.push(`progress: ${text}`),
    onFatal: (_: unknown, code: string, message: string) =>
      reported.push(`fatal: ${code}: ${message}`),
    onRestart: (_: unknown, why: string) => reported.push(`restart: ${why}`),
    onWait: (_: unknown, code: string, message: string) =>
      reported.push(`wait: ${code}: ${message}`),
    onReturn: () => reported.push('return'),
  };
  const child = new NodeChild(node, clock, events, () => {
    const process = new FakeProcess();
    processes.push(process);
    return process;
  });
  child.start();
  return {
    child,
    clock,
    processes,
    reported,
    [Symbol.dispose]: () => directory[Symbol.dispose](),
  };
}

/** Advances the clock, and lets the expired timers run. */
async function pass(clock: FakeClock, ms: number): Promise<void> {
  clock.advance(ms);
  await new Promise(setImmediate);
}

test('a node that died is restarted, and its return is reported', async () => {
  using node = supervised();
  node.processes[0]?.dies(1);
  await pass(node.clock, 199);
  expect(node.processes).toHaveLength(1);
  await pass(node.clock, 1);
  expect(node.processes).toHaveLength(2);
  node.processes[1]?.says({ kind: 'open' });
  expect(node.reported).toEqual(['restart: exit status 1', 'return']);
});

test('the restart delay grows after quick exits, and is reset by a healthy run', async () => {
  using node = supervised();
  for (const pauseMs of [200, 400, 800]) {
    node.processes.at(-1)?.dies();
    await pass(node.clock, pauseMs - 1);
    const before = node.processes.length;
    await pass(node.clock, 1);
    expect(node.processes).toHaveLength(before + 1);
  }
  await pass(node.clock, 60_000);
  node.processes.at(-1)?.dies();
  await pass(node.clock, 200);
  expect(node.processes).toHaveLength(5);
  node.processes.at(-1)?.dies();
  await pass(node.clock, 200);
  expect(node.processes).toHaveLength(5);
  await pass(node.clock, 200);
  expect(node.processes).toHaveLength(6);
});

test('a node stays down after a permanent error', async () => {
  using node = supervised();
  node.processes[0]?.says({ kind: 'fatal', code: 'DATA_FOREIGN', message: 'not ours' });
  node.processes[0]?.dies(12);
  await pass(node.clock, 60_000);
  expect(node.processes).toHaveLength(1);
  expect(node.child.isGivenUp).toBe(true);
  expect(node.reported).toEqual(['fatal: DATA_FOREIGN: not ours']);
});

test('the exit status classifies the error of a node that could not report it', async () => {
  using node = supervised();
  node.processes[0]?.dies(10);
  await pass(node.clock, 60_000);
  expect(node.processes).toHaveLength(1);
  expect(node.reported).toEqual([
    expect.stringMatching(/^fatal: CONFIG_INVALID: see .*node\.log$/),
  ]);
});

test('a transient error is reported, and the node is restarted', async () => {
  using node = supervised();
  node.processes[0]?.says({ kind: 'fatal', code: 'DATA_IN_USE', message: 'held by another' });
  node.processes[0]?.dies(13);
  await pass(node.clock, 200);
  expect(node.processes).toHaveLength(2);
  expect(node.child.isGivenUp).toBe(false);
  expect(node.reported).toEqual(['restart: exit status 13: held by another']);
});

test('a node that waits for disk space is reported, and so is its return', () => {
  using node = supervised();
  node.processes[0]?.says({ kind: 'waiting', code: 'DISK_FULL', message: 'no room' });
  node.processes[0]?.says({ kind: 'open' });
  expect(node.reported).toEqual(['wait: DISK_FULL: no room', 'return']);
  expect(node.processes).toHaveLength(1);
});

test('a taken port is a permanent error only for a node that never had the port', async () => {
  using fresh = supervised();
  using used = supervised();
  used.processes[0]?.says({ kind: 'open' });
  used.processes[0]?.dies();
  await pass(used.clock, 200);

  for (const { processes, clock } of [fresh, used]) {
    processes.at(-1)?.says({ kind: 'fatal', code: 'PORT_TAKEN', message: 'port 7101 is taken' });
    processes.at(-1)?.dies(11);
    await pass(clock, 400);
  }

  expect([fresh.child.isGivenUp, fresh.processes.length]).toEqual([true, 1]);
  expect([used.child.isGivenUp, used.processes.length]).toEqual([false, 3]);
});

test('a node that ends when it is asked to is not started again', async () => {
  using node = supervised();
  const stopped = node.child.stop(8000);
  expect(node.processes[0]?.sent).toEqual([{ kind: 'stop-cluster' }]);
  node.processes[0]?.dies(0);
  await stopped;
  await pass(node.clock, 60_000);
  expect(node.processes).toHaveLength(1);
  expect(node.processes[0]?.signals).toEqual([]);
});

test('a node that reports on its shutdown may take any time', async () => {
  using node = supervised();
  const stopped = node.child.stop(8000);
  for (let second = 0; second < 60; second += 1) {
    node.processes[0]?.says({ kind: 'stopping' });
    await pass(node.clock, 1000);
  }
  node.processes[0]?.dies(0);
  await stopped;
  expect(node.processes[0]?.signals).toEqual([]);
});

test('a node that is silent while it should stop is killed', async () => {
  using node = supervised();
  const stopped = node.child.stop(8000);
  for (let second = 0; second < 8; second += 1) await pass(node.clock, 1000);
  await stopped;
  expect(node.processes[0]?.signals).toEqual(['SIGKILL']);
});

test('a pending restart is cancelled when the cluster stops', async () => {
  using node = supervised();
  node.processes[0]?.dies();
  await node.child.stop(8000);
  await pass(node.clock, 60_000);
  expect(node.processes).toHaveLength(1);
});
