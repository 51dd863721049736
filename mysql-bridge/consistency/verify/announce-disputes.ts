import type { CheckReport } from '../compare/check-report.ts';
import { type ComparedNode, faultOf } from '../compare/compare-protocol.ts';
import { mayReseed } from '../repair/core/verdict.ts';
import type { Round } from './round.ts';
import type { Dispute } from './verification-status.ts';

/**
 * Tells the replicas of a comparison in which objects they differ, so that they leave leadership to
 * an equal node until they are repaired. While an operator must decide, any of them may be right.
 */
export async function announceDisputes(
  disputes: readonly Dispute[],
  compared: { readonly report: CheckReport; readonly replicas: readonly ComparedNode[] },
  { peers, recheck }: Pick<Round, 'peers' | 'recheck'>,
): Promise<void> {
  const isDecided = mayReseed(disputes);
  const { differences, notCompared } = compared.report;
  const requests = compared.replicas.map(async (replica) => {
    const own = disputes.filter(({ odd }) => odd.includes(replica.id)).map(({ name }) => name);
    const known = peers.find(({ id }) => id === replica.id)?.reported?.verification.differsIn;
    const isEqual = (name: string): boolean =>
      notCompared.every((one) => one.name !== name) &&
      !differences.some((one) => one.name === name && one.odd.includes(replica.id));
    // A recheck has tried all objects that the replica knew of.
    const equal = recheck === null ? [] : (known ?? []).filter(isEqual);
    const add = isDecided ? own : [];
    const remove = [...equal, ...own].filter((name) => !add.includes(name));
    if (add.length + remove.length > 0) await faultOf(replica.ask('differs', { add, remove }));
  });
  await Promise.all(requests);
}
