import { expect, test } from 'vitest';
import {
  type ApplierFailure,
  isCuredByCopy,
} from '../../../../../mysql-bridge/replication/role/core/applier-errors.ts';
import {
  ApplierPolicy,
  pauseMsMax,
  type Remedy,
} from '../../../../../mysql-bridge/replication/role/core/applier-policy.ts';
import { replicationStopText } from '../../../../../mysql-bridge/replication/role/replication-stop-text.ts';

const uuid = '7f17557e-fb0b-11f1-b4a4-e1a182a9c8ee';
const everySeconds = 2;

function failure(number: number, error = 'why', gtid = `${uuid}:5`): ApplierFailure {
  return { gtid, number, error, statement: 'INSERT' };
}

/** The remedies when the same failure is reported every two seconds. */
function remedies(
  policy: ApplierPolicy,
  seen: ApplierFailure,
  options: { seconds: number; fromMs?: number; isReplayed?: boolean; freeBytes?: number },
): readonly (readonly [second: number, Remedy])[] {
  const { seconds, fromMs = 0, isReplayed = false, freeBytes = 1000 } = options;
  const all: [number, Remedy][] = [];
  for (let second = 0; second <= seconds; second += everySeconds) {
    const nowMs = fromMs + second * 1000;
    all.push([second, policy.failed(seen, { nowMs, freeBytes, isReplayed })]);
  }
  return all.filter(([, remedy]) => remedy !== 'wait');
}

test('a transient error is retried at once, and then indefinitely with growing pauses', () => {
  const tries = remedies(new ApplierPolicy(), failure(1205), { seconds: 600 });

  expect(new Set(tries.map(([, remedy]) => remedy))).toEqual(new Set(['try-again']));
  expect(tries.slice(0, 6).map(([second]) => second)).toEqual([0, 2, 4, 8, 16, 32]);
  expect(tries.at(-1)?.[0]).toBeGreaterThan(600 - pauseMsMax / 1000);
});

test('a full disk is not retried before its free space has grown', () => {
  const policy = new ApplierPolicy();

  const full = remedies(policy, failure(1114), { seconds: 300 });
  const freed = remedies(policy, failure(1114), { seconds: 0, fromMs: 302_000, freeBytes: 2000 });

  expect(full).toEqual([[0, 'try-again']]);
  expect(freed).toEqual([[0, 'try-again']]);
});

test('a refusal counts as lasting after two failed retries, and a transient error never does', () => {
  const isLasting = (number: number, seconds: number): boolean => {
    const policy = new ApplierPolicy();
    remedies(policy, failure(number), { seconds });
    return policy.lasting !== null;
  };

  expect([isLasting(1062, 2), isLasting(1062, 4), isLasting(1118, 4)]).toEqual([false, true, true]);
  expect(isLasting(1205, 600)).toBe(false);
});

test.for([1038, 1041, 1114, 1205, 1317, 1594, 3024, 3944, 9999])(
  'a replica that keeps meeting error %i is stuck, and status names a way out',
  (number) => {
    const policy = new ApplierPolicy();
    remedies(policy, failure(number), { seconds: 1200 });
    const stop = policy.replicationStop;
    const repair = { cause: null, state: 'idle', waitsFor: null } as const;

    expect(stop?.kind).toMatch(/^(?:data|server)$/);
    expect(stop && isCuredByCopy(stop)).toBe(true);
    expect(stop && replicationStopText(stop, repair)).toContain('`binraft replay`');
    expect(policy.lasting !== null).toBe([1038, 1594, 9999].includes(number));
  },
);

test('a long wait for a lock does not make the next error a reason for a repair', () => {
  const policy = new ApplierPolicy();
  remedies(policy, failure(1205), { seconds: 600 });
  remedies(policy, failure(1594), { seconds: 0, fromMs: 700_000 });

  expect([policy.replicationStop?.kind, policy.lasting]).toEqual(['relay-log', null]);
});

test('a long wait for memory does not delay the repair of the next error', () => {
  const policy = new ApplierPolicy();
  remedies(policy, failure(1037), { seconds: 600 });

  const tries = remedies(policy, failure(1032), { seconds: 4, fromMs: 602_000 });

  expect(tries.map(([second]) => second)).toEqual([0, 2, 4]);
  expect(policy.lasting?.kind).toBe('data');
});

test('the pauses also grow if two errors take turns', () => {
  const policy = new ApplierPolicy();
  let tries = 0;
  for (let fromMs = 0; fromMs < 600_000; fromMs += 2000)
    tries += remedies(policy, failure(tries % 2 ? 1037 : 1205), { seconds: 0, fromMs }).length;

  expect(tries).toBeLessThan(25);
});

test('a duplicate value that reads like a full disk is not taken for one', () => {
  const policy = new ApplierPolicy();
  remedies(policy, failure(1062, "Duplicate entry 'quota exceeded'"), { seconds: 4 });

  expect(policy.lasting?.kind).toBe('data');
});

test('the retries start over for another transaction, or on a new server', () => {
  const policy = new ApplierPolicy();
  remedies(policy, failure(1205), { seconds: 16 });
  const next = failure(1205, 'why', `${uuid}:6`);

  expect(policy.replicationStop).toMatchObject({ gtid: `${uuid}:5`, kind: 'passing' });
  expect(remedies(policy, next, { seconds: 0, fromMs: 16_100 })).toEqual([[0, 'try-again']]);
  policy.forget();
  expect(policy.replicationStop).toBeNull();
  expect(remedies(policy, next, { seconds: 0, fromMs: 16_200 })).toEqual([[0, 'try-again']]);
});

test('the status text names the transaction, the error and the remedy', () => {
  const text = (number: number, isReplayed: boolean, waitsFor: string | null): string => {
    const policy = new ApplierPolicy();
    remedies(policy, failure(number), { seconds: 0, isReplayed });
    const { replicationStop } = policy;
    return replicationStop === null
      ? ''
      : replicationStopText(replicationStop, { cause: 'stuck', state: 'waiting', waitsFor });
  };

  expect(text(1114, false, null)).toBe(
    `cannot apply ${uuid}:5 (INSERT): error 1114: why. The disk is full: free some space, and it tries again`,
  );
  expect(text(1118, true, null)).toMatch(
    /a setting that this server lacks|plug-in, component or setting/,
  );
  expect(text(1062, false, 'n3 does not answer')).toMatch(
    /waits: n3 does not answer\. `binraft replay` shows/,
  );
  expect(text(1062, true, null)).toMatch(/stopped here again: it is reseeded/);
});
