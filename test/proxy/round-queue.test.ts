import { expect, test } from 'vitest';
import { SharedGate } from '../../proxy/shared-gate.ts';
import { RoundQueue } from '../../proxy/worker/round-queue.ts';

/** The main thread confirms a round right before it can see that this worker waits. */
class RacingGate extends SharedGate {
  confirmedMeanwhile: bigint | null = null;

  override announceWaiting(worker: number): void {
    if (this.confirmedMeanwhile !== null) this.confirmRound(this.confirmedMeanwhile);
    super.announceWaiting(worker);
  }
}

test('a last round that is confirmed while the worker releases other responses is not missed', () => {
  const gate = new RacingGate(SharedGate.allocate(1).buffer);
  const queue = new RoundQueue(gate, 0);
  const released: string[] = [];
  const waiting = (name: string) => ({ confirmed: () => void released.push(name) });
  queue.add(waiting('first'), 1n);
  queue.add(waiting('last'), 2n);
  gate.confirmRound(1n);
  gate.confirmedMeanwhile = 2n;

  queue.releaseConfirmed();

  expect(released).toEqual(['first', 'last']);
});
