import type { StallSample } from '../leader-poller.ts';
import type { FaultEvent } from '../nemesis/site.ts';

/** A node counts its stalls of the last minute, but its time stands still while it is paused. */
const memoryMs = 90_000;

/** The nodes that have stalled repeatedly, beyond the pauses that the test has caused. Pure. */
export function overloadedNodes(
  samples: readonly StallSample[],
  events: readonly Pick<FaultEvent, 'atMs' | 'nemesis' | 'phase'>[],
): readonly string[] {
  const pauses = events.filter(({ nemesis, phase }) => nemesis === 'pause' && phase === 'begin');
  const isUnexplained = ({ atMs, stalls }: StallSample): boolean =>
    stalls >
    1 + pauses.filter((pause) => pause.atMs <= atMs && atMs - pause.atMs < memoryMs).length;
  return [...new Set(samples.filter(isUnexplained).map(({ node }) => node))].sort();
}

export function overloadText(nodes: readonly string[]): string {
  return `This machine was overloaded: ${nodes.join(', ')} stalled repeatedly without a fault of the test. Pauses are longer than on idle hosts.`;
}
