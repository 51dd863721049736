import { expect, test } from 'vitest';
import type { Bypasses } from '../../../../mysql-bridge/replication/role/bridge-parts.ts';
import { ServerMonitor } from '../../../../mysql-bridge/replication/role/server-monitor.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { Calls, FakeAdmin, settle } from './bridge-fakes.ts';

test('a server that answers neither the poll nor the probe is reported', async () => {
  await using watch = new Watch();
  watch.admin.bypasses = never;
  const probe = Promise.withResolvers<boolean>();
  watch.admin.probe = () => probe.promise;

  await watch.polls(30);
  probe.resolve(false);
  await settle();

  expect(watch.said).toEqual(['unresponsive: mysqld did not answer for 3000 ms']);
});

test('a server whose probe fails at once is not said to have hung', async () => {
  await using watch = new Watch();
  watch.admin.bypasses = never;
  watch.admin.probes = [false];

  await watch.polls(1);

  expect(watch.said).toEqual([expect.stringContaining('unresponsive: mysqld closed')]);
});

test('a responsive server is not probed, and a slow response is still evaluated', async () => {
  await using watch = new Watch();
  let probes = 0;
  watch.admin.onProbe = () => {
    probes += 1;
  };
  await watch.polls(2);
  const probesBefore = probes;
  const late = Promise.withResolvers<Bypasses>();
  watch.admin.bypasses = () => late.promise;

  await watch.polls(1);
  const saidEarly = watch.said.splice(0);
  late.resolve({ semisync: ['status is OFF'], traces: [] });
  await settle();

  expect([probesBefore, probes]).toEqual([0, 1]);
  expect(saidEarly).toEqual(['poll', 'poll']);
  expect(watch.said).toEqual(['rebuild: semisync was bypassed: status is OFF']);
});

test('after a pause of this whole process the probe is asked once more (N5, H29)', async () => {
  await using watch = new Watch();
  const late = Promise.withResolvers<Bypasses>();
  watch.admin.bypasses = () => late.promise;
  watch.admin.probes = [false, true];
  watch.admin.onProbe = () => {
    if (watch.admin.probes.length === 2) watch.clock.jump(10_000);
    else late.resolve({ semisync: [], traces: [] });
  };

  await watch.polls(1);

  expect(watch.said).toEqual(['poll']);
});

test('a bypassed semisync is found in the next poll, before anything else (H9)', async () => {
  await using watch = new Watch();
  await watch.polls(2);
  watch.said.length = 0;
  watch.admin.semisyncBypasses = ['status is OFF'];

  await watch.polls(1);

  expect(watch.said).toEqual(['rebuild: semisync was bypassed: status is OFF']);
});

test('a session that turned the binlog off is found in the next poll, before anything else (H10)', async () => {
  await using watch = new Watch();
  await watch.polls(1);
  watch.said.length = 0;
  watch.admin.semisyncBypasses = ['status is OFF'];
  watch.admin.traces = [
    { text: 'SET `sql_log_bin` = ?', program: null, account: 'root@localhost', at: null },
  ];

  await watch.polls(1);

  expect(watch.said).toEqual([
    'rebuild: MYSQL_BINLOG_OFF: a session turned its binlog off, so nothing tells what it wrote: SET `sql_log_bin` = ?, by root@localhost',
  ]);
});

test('settings are checked every ten polls, and an unsafe one is reported (H10)', async () => {
  await using watch = new Watch();
  await watch.polls(1);
  watch.admin.settings = ['sync_binlog is 0'];

  await watch.polls(9);
  const early = watch.said.filter((word) => word.startsWith('restart'));
  await watch.polls(1);

  expect(early).toEqual([]);
  expect(watch.said.at(-1)).toBe('restart: sync_binlog is 0');
});

test('a semisync fault that disappears between two readings counts as a bypass (G2, H10, H11)', async () => {
  for (const [bypassedAfter, again] of [
    [['clients is 2'], ['clients is 2']],
    [[], []],
  ] as const) {
    await using watch = new Watch();
    watch.admin.semisync.push(['clients is 2'], again);
    const answers: (readonly string[])[] = [[], bypassedAfter];
    watch.admin.bypasses = () => Promise.resolve({ semisync: answers.shift() ?? [], traces: [] });

    await watch.polls(1);

    expect(watch.said.at(-1)).toBe('rebuild: semisync was bypassed: clients is 2');
  }
});

test('a binlog that is turned off during a poll is detected before fencing erases the evidence (H10)', async () => {
  await using watch = new Watch();
  watch.admin.settings = ['super_read_only is OFF'];
  const off = { text: 'SET `sql_log_bin` = ?', program: null, account: null, at: null };
  const polls = [[], [off]];
  watch.admin.bypasses = () => Promise.resolve({ semisync: [], traces: polls.shift() ?? [] });

  await watch.polls(1);

  expect(watch.said.at(-1)).toMatch(/^rebuild: MYSQL_BINLOG_OFF/);
});

test('a missing semisync replica is unsafe, but is not a bypass', async () => {
  await using watch = new Watch();
  watch.admin.semisync.push(['clients is 0'], ['clients is 0']);

  await watch.polls(1);

  expect(watch.said.at(-1)).toBe('restart: clients is 0');
});

test('a result is ignored if the server was replaced meanwhile', async () => {
  await using watch = new Watch();
  watch.admin.bypasses = never;
  watch.admin.probes = [false];
  const { admin } = watch;
  admin.onProbe = () => {
    watch.admin = new FakeAdmin(new Calls());
  };

  await watch.polls(1);

  expect(watch.said).toEqual([]);
});

test('a failed query is reported, and the monitor continues', async () => {
  await using watch = new Watch();
  watch.admin.bypasses = () => Promise.reject(new Error('no answer'));
  await watch.polls(1);
  watch.admin.bypasses = () => Promise.resolve({ semisync: [], traces: [] });

  await watch.polls(1);

  expect(watch.said).toEqual(['replica: monitoring failed: no answer', 'poll']);
});

function never(): Promise<never> {
  return Promise.withResolvers<never>().promise;
}

/** A monitor whose polls a test lets happen. */
class Watch implements AsyncDisposable {
  readonly clock: FakeClock = new FakeClock();
  readonly said: string[] = [];
  admin: FakeAdmin = new FakeAdmin(new Calls());
  readonly #monitor: ServerMonitor;
  #running: Promise<void> | null = null;

  constructor() {
    const say = (word: string): void => void this.said.push(word);
    this.#monitor = new ServerMonitor({
      clock: this.clock,
      probeTimeoutMs: 3000,
      events: {
        onUnresponsive: (reason) => say(`unresponsive: ${reason}`),
        onUntrusted: (trust) =>
          Promise.resolve(say(trust.kind === 'fine' ? 'fine' : `${trust.kind}: ${trust.reason}`)),
        onPoll: () => Promise.resolve(say('poll')),
        onReplicaFaults: (faults) => {
          if (faults.length > 0) say(`replica: ${faults.join('; ')}`);
        },
      },
    });
  }

  async polls(count: number): Promise<void> {
    for (let poll = 0; poll < count; poll += 1) {
      if (this.#running === null) this.#running = this.#monitor.run(() => this.admin);
      else this.clock.advance(200);
      await settle();
      // A query may take this long before the server is probed.
      this.clock.advance(100);
      await settle();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#monitor.stop();
    await this.#running;
  }
}
