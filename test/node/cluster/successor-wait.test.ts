import { expect, test } from 'vitest';
import { scaledDeadline } from '../../../base/deadline.ts';
import { silentLogger } from '../../../base/logger.ts';
import { SuccessorWait } from '../../../node/cluster/successor-wait.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** Runs a wait to its end. `backlogMs` gives the replica's backlog after so many ms, or null. */
async function waitFor(
  backlogMs: (passedMs: number) => number | null,
  { waitMsMax = 600_000, abortAtMs = Number.POSITIVE_INFINITY } = {},
) {
  const clock = new FakeClock();
  const wait = new SuccessorWait({ waitMsMax, clock, logger: silentLogger });
  const stop = new AbortController();
  const texts: string[] = [];
  let passedMs = 0;
  let isOver = false;
  const awaited = () => {
    const takeOverMs = backlogMs(passedMs);
    return Promise.resolve(takeOverMs === null ? null : { takeOverMs, reason: 'n2 is behind' });
  };
  void wait
    .run(awaited, { signal: stop.signal, onProgress: (text) => texts.push(text) })
    .then(() => {
      isOver = true;
    });
  for (await new Promise(setImmediate); !isOver; await new Promise(setImmediate)) {
    expect(wait.status?.reason).toBe('n2 is behind');
    passedMs += 1000;
    if (passedMs >= abortAtMs) stop.abort();
    clock.advance(1000);
  }
  expect(wait.status).toBeNull();
  return { passedMs, texts };
}

const far = (): number => 3_600_000;

test('a stop waits until a replica is ready, and says so every ten seconds', async () => {
  const { passedMs, texts } = await waitFor((ms) => (ms < 137_000 ? 137_000 - ms : null));
  expect(passedMs).toBe(137_000);
  expect(texts).toHaveLength(14);
  expect(texts[0]).toBe(
    'the stop waits for a successor, for at most 10 min more, and writes continue meanwhile. n2 is behind',
  );
});

test('a stop goes ahead at its deadline, and at once if that is 0 or a replica is ready', async () => {
  expect((await waitFor(far)).passedMs).toBe(600_000);
  expect(await waitFor(far, { waitMsMax: 0 })).toEqual({ passedMs: 0, texts: [] });
  expect(await waitFor(() => null)).toEqual({ passedMs: 0, texts: [] });
});

test('the operator can end the wait', async () => {
  expect((await waitFor(far, { abortAtMs: 5000 })).passedMs).toBe(5000);
});

test('a replica that stays a few seconds behind under load is good enough', async () => {
  expect((await waitFor(() => 4000)).passedMs).toBe(scaledDeadline(15_000));
});
