import { expect, test } from 'vitest';
import type { ScheduledTask } from '../../../../base/scheduler.ts';
import { DiskWatch } from '../../../../mysql-bridge/replication/role/disk-watch.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { settle } from './bridge-fakes.ts';

test('the disk is probed every second, and each result is reported', async () => {
  await using watch = new Watch();
  watch.answers = [null, 'full', null];

  await watch.polls(3);

  expect(watch.received).toEqual([null, 'full', null]);
});

test('the disk is not probed while no server runs', async () => {
  await using watch = new Watch();
  watch.isWanted = false;

  await watch.polls(3);

  expect(watch.asked).toBe(0);
});

test('a result is ignored if the server has exited meanwhile', async () => {
  await using watch = new Watch();
  watch.answers = ['hangs'];
  watch.onAsk = () => {
    watch.isWanted = false;
  };

  await watch.polls(1);

  expect(watch.received).toEqual([]);
});

test('the disk is probed again after a pause of the whole process (N5, H29)', async () => {
  await using watch = new Watch();
  watch.answers = ['hangs', null];
  watch.onAsk = () => {
    if (watch.asked === 1) watch.clock.jump(10_000);
  };

  await watch.polls(1);

  expect(watch.received).toEqual([null]);
});

/** A watch whose polls a test lets happen. */
class Watch implements AsyncDisposable {
  readonly clock: FakeClock = new FakeClock();
  readonly received: (string | null)[] = [];
  answers: (string | null)[] = [];
  asked = 0;
  isWanted = true;
  onAsk: () => void = () => undefined;
  readonly #watch: DiskWatch;
  #task: ScheduledTask | null = null;

  constructor() {
    this.#watch = new DiskWatch({
      clock: this.clock,
      timeoutMs: 5000,
      onFault: (fault) => this.received.push(fault?.text ?? null),
    });
  }

  async polls(count: number): Promise<void> {
    for (let poll = 0; poll < count; poll += 1) {
      if (this.#task === null) this.#task = this.#watch.start(this.#questions());
      else this.clock.advance(1000);
      await settle();
    }
  }

  #questions(): Parameters<DiskWatch['start']>[0] {
    return {
      isWanted: () => this.isWanted,
      ask: () => {
        this.asked += 1;
        this.onAsk();
        const text = this.answers.shift();
        return Promise.resolve(text ? { kind: 'failing', text } : null);
      },
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#task?.stop();
  }
}
