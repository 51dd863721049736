import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { scaledDeadline } from '../../../../base/deadline.ts';
import { StatementLog } from '../../../../mysql-bridge/consistency/verify/statement-log.ts';
import type { VerificationParts } from '../../../../mysql-bridge/consistency/verify/verification-parts.ts';
import { VerificationState } from '../../../../mysql-bridge/consistency/verify/verification-state.ts';
import type { VerifiedPeer } from '../../../../mysql-bridge/consistency/verify/verification-status.ts';
import { Verifier } from '../../../../mysql-bridge/consistency/verify/verifier.ts';
import { verificationWith } from '../../../support/data-states.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { threeNodes } from '../compare/fake-nodes.ts';

const comparisonMs = scaledDeadline(10_000);
const mysqlVersion = '8.4.0';

function peer(id: string, isInDoubt: boolean): VerifiedPeer {
  const doubt = isInDoubt ? { id: 1, reason: 'sql_log_bin was set' } : null;
  const verification = verificationWith({ doubt });
  return {
    id,
    reported: { role: 'replica', mysqlVersion, appliedIndex: 0, isCurrent: true, verification },
  };
}

/** The primary n1 and two replicas, of which n3 reports a doubt for ever. */
function clusterWithDoubt() {
  const clock = new FakeClock();
  const nodes = threeNodes(10);
  /** When each comparison of all data began. */
  const begunMs: number[] = [];
  nodes[0].onAsk = ({ name }) => {
    if (name !== 'begin') return undefined;
    begunMs.push(clock.monotonicMs());
    return clock.delay(comparisonMs);
  };
  const parts = {
    clock,
    mysqlVersion,
    logger: { info: () => undefined, warn: () => undefined },
    raft: { status: { id: 'n1', commitIndex: 0, peers: [] } },
    ledger: { ledgerIndex: 0, caughtUpTo: async () => undefined },
    bridge: { status: { appliedIndex: 0 } },
    saved: new VerificationState({
      path: 'verification.json',
      read: async () => null,
      replace: async () => undefined,
    }),
    peers: async () => [peer('n2', false), peer('n3', true)],
    nodes: () => nodes,
  } as unknown as VerificationParts;
  const verifier = new Verifier(parts, new StatementLog({ log: parts.raft, clock }, 0));
  /** Polls until another comparison has ended. */
  async function nextComparison(): Promise<{ pauseMs: number; tookMs: number }> {
    const [count, sinceMs] = [begunMs.length, clock.monotonicMs()];
    while (begunMs.length === count) {
      const polling = verifier.poll(null, new AbortController().signal);
      do clock.advance(comparisonMs / 20);
      while ((await Promise.race([polling, setImmediate(null)])) === null);
    }
    const atMs = begunMs[count] ?? 0;
    return { pauseMs: atMs - sinceMs, tookMs: clock.monotonicMs() - atMs };
  }
  return { nodes, verifier, nextComparison };
}

test('a comparison that all replicas took part in is repeated only after a long pause', async () => {
  const { nextComparison } = clusterWithDoubt();
  const { tookMs } = await nextComparison();
  expect((await nextComparison()).pauseMs).toBeGreaterThan(40 * tookMs);
});

test('a comparison that left a replica out is soon repeated with that replica', async () => {
  const { nodes, nextComparison } = clusterWithDoubt();
  nodes[2].onAsk = ({ name }) => (name === 'hash' ? new Promise(() => undefined) : undefined);
  const { tookMs } = await nextComparison();
  expect(nodes[2].asked).not.toContain('verified');
  nodes[2].onAsk = () => undefined;
  expect((await nextComparison()).pauseMs).toBeLessThan(5 * tookMs);
  expect(nodes[2].asked).toContain('verified');
});

test('a comparison during which an operator has repaired something is soon repeated', async () => {
  const { nodes, verifier, nextComparison } = clusterWithDoubt();
  nodes[1].onAsk = ({ name }) => void (name === 'hash' && verifier.recheck());
  const { tookMs } = await nextComparison();
  expect((await nextComparison()).pauseMs).toBeLessThan(5 * tookMs);
});
