import { expect, test } from 'vitest';
import { type ScheduledTask, schedule } from '../../../../base/scheduler.ts';
import type { Bypasses } from '../../../../mysql-bridge/replication/role/core/server-trust.ts';
import {
  ServerMonitor,
  trustedMs,
} from '../../../../mysql-bridge/replication/role/server-monitor.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { Calls, FakeAdmin, settle } from './bridge-fakes.ts';

const noBypass: Bypasses = { semisync: [], isSettingOnly: false, isReplica: false };

test('a server that answers neither the poll nor the probe is reported', async () => {
  await using watch = new Watch();
  watch.admin.bypasses = never;
  const probe = Promise.withResolvers<boolean>();
  watch.admin.probe = () => probe.promise;

  await watch.polls(45);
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
  late.resolve({ ...noBypass, semisync: ['status is OFF'] });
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
    else late.resolve(noBypass);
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

test('semisync that was only turned off is set back, and the GTIDs are checked after that', async () => {
  await using watch = new Watch();
  watch.admin.semisyncBypasses = ['status is OFF'];
  watch.admin.isSettingOnly = true;

  await watch.polls(1);

  expect(watch.said).toEqual(['set-back: status is OFF', 'poll']);
});

test('a primary on which semisync cannot be set back is not trusted (H9)', async () => {
  await using watch = new Watch();
  watch.admin.semisyncBypasses = ['status is OFF'];
  watch.admin.isSettingOnly = true;
  watch.admin.restoreSemisync = () => Promise.reject(new Error('no answer'));

  await watch.polls(1);

  expect(watch.said.at(-1)).toBe('rebuild: semisync was bypassed: status is OFF');
});

test('settings are checked every two seconds, and a doubt is reported before the restart (H10)', async () => {
  await using watch = new Watch();
  await watch.polls(1);
  watch.admin.settings = ['binlog_checksum is NONE'];
  watch.admin.doubts.push('root set sql_log_bin');
  const findings = (): readonly string[] => watch.said.filter((word) => word !== 'poll');

  await watch.polls(9);
  expect(findings()).toEqual([]);
  await watch.polls(1);

  expect(findings()).toEqual([
    'doubtful-data: root set sql_log_bin',
    'restart: binlog_checksum is NONE',
  ]);
});

test('a check of the settings that waits does not delay the check of GTIDs', async () => {
  await using watch = new Watch();
  const blocked = Promise.withResolvers<readonly string[]>();
  watch.admin.restoreInstruments = () => blocked.promise;

  await watch.polls(3);
  blocked.resolve([]);

  expect(watch.said).toEqual(['poll', 'poll', 'poll']);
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

test.for([
  'bypasses',
  'restoreSettings',
  'unloggedWriteDoubt',
  'replicaFaults',
  'restoreInstruments',
] as const)('a failure of %s is only a warning, and the other checks go on', async (check) => {
  await using watch = new Watch();
  watch.admin[check] = (): Promise<never> => Promise.reject(new Error('no answer'));

  await watch.polls(30);

  expect([...new Set(watch.said)].filter((word) => word !== 'poll')).toEqual([
    expect.stringMatching(/^housekeeping: the check of .* failed: no answer$/),
  ]);
  expect(watch.said.filter((word) => word === 'poll').length).toBeGreaterThanOrEqual(30);
});

test('the permission to answer is renewed while all other checks wait', async () => {
  await using watch = new Watch();
  const blocked = Promise.withResolvers<never>();
  watch.admin.bypasses = () => blocked.promise;
  watch.admin.restoreSettings = () => blocked.promise;

  await watch.polls(100);
  blocked.reject(new Error('the connection was closed'));

  expect(watch.trustedUntilMs - watch.clock.monotonicMs()).toBeGreaterThan(trustedMs - 1500);
});

test('a renewal counts from the question, however late the answer is read', async () => {
  await using watch = new Watch();
  const askedMs = watch.clock.monotonicMs();
  const late = Promise.withResolvers<boolean>();
  watch.admin.waitsForAcks = () => late.promise;

  await watch.polls(40);
  late.resolve(true);
  await settle();

  expect(watch.trustedUntilMs).toBe(askedMs + trustedMs);
});

test.for([
  ['shuts down', () => Promise.reject(new Error('Server shutdown in progress'))],
  ['has semisync off', () => Promise.resolve(false)],
] as const)('the permission of a server that %s is not renewed', async ([, answer]) => {
  await using watch = new Watch();
  watch.admin.waitsForAcks = answer;

  await watch.polls(10);

  expect(watch.trustedUntilMs).toBe(0);
});

test('GTIDs that have waited are not passed on, because newer ones may have been seen', async () => {
  await using watch = new Watch();
  watch.admin.executed = 'prompt';
  await watch.polls(1);
  const late = Promise.withResolvers<Bypasses>();
  watch.admin.bypasses = () => late.promise;

  await watch.polls(1);
  late.resolve(noBypass);
  await settle();

  expect(watch.passed).toEqual(['prompt', null]);
});

test('an idle replica is asked for its GTIDs only, and any other server also for semisync', async () => {
  await using watch = new Watch();
  watch.isIdleReplica = true;
  watch.admin.semisyncBypasses = ['status is OFF'];
  await watch.polls(2);
  watch.isIdleReplica = false;

  await watch.polls(1);

  expect(watch.said).toEqual(['poll', 'poll', 'rebuild: semisync was bypassed: status is OFF']);
});

test("a session's request wakes the task that serves it", async () => {
  await using watch = new Watch();
  let runs = 0;
  schedule(watch, 'clusterSettings', {
    run: () => {
      runs += 1;
    },
  });
  await watch.polls(5);
  const before = runs;
  watch.admin.pulse = () => Promise.resolve({ executed: '', hasRequest: true, bypasses: noBypass });

  await watch.polls(1);

  expect([before, runs]).toEqual([1, 2]);
});

function never(): Promise<never> {
  return Promise.withResolvers<never>().promise;
}

/** A monitor whose polls a test lets happen. */
class Watch implements AsyncDisposable {
  readonly clock: FakeClock = new FakeClock();
  readonly said: string[] = [];
  trustedUntilMs = 0;
  isIdleReplica = false;
  /** The GTIDs that each poll has passed on. */
  readonly passed: (string | null)[] = [];
  admin: FakeAdmin = new FakeAdmin(new Calls());
  readonly #monitor: ServerMonitor;
  #tasks: readonly ScheduledTask[] | null = null;

  constructor() {
    const say = (word: string): void => void this.said.push(word);
    this.#monitor = new ServerMonitor({
      clock: this.clock,
      probeTimeoutMs: 3000,
      events: {
        onUnresponsive: (reason) => say(`unresponsive: ${reason}`),
        onUntrusted: (trust) =>
          Promise.resolve(say(trust.kind === 'fine' ? 'fine' : `${trust.kind}: ${trust.reason}`)),
        onTrustedUntil: (untilMs) => {
          this.trustedUntilMs = untilMs;
        },
        isIdleReplica: () => this.isIdleReplica,
        onPoll: (executed) => {
          this.passed.push(executed);
          return Promise.resolve(say('poll'));
        },
        report: ({ kind, reason }) => say(`${kind}: ${reason}`),
        onReplicaFaults: (faults) => {
          if (faults.length > 0) say(`replica: ${faults.join('; ')}`);
        },
      },
    });
  }

  async polls(count: number): Promise<void> {
    for (let poll = 0; poll < count; poll += 1) {
      if (this.#tasks === null) this.#tasks = this.#monitor.start(() => this.admin);
      else this.clock.advance(100);
      await settle();
      // A query may take this long before the server is probed.
      this.clock.advance(100);
      await settle();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#tasks?.map((task) => task.stop()) ?? []);
  }
}
