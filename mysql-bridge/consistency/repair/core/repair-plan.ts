import { ErrorNumber } from '../../../formats/protocol/error-numbers.ts';
import { messageWithoutValues } from '../../../formats/sql/without-values.ts';
import type { RebuildCause } from '../../../replication/role/core/role-types.ts';
import type { Symptom } from './damage-types.ts';
import { compareDataStates, hasKnownFault } from './data-states.ts';
import type { PeerServer, RepairCause, RepairEffect, RepairFacts } from './repair-types.ts';

// Decides which data may replace that of a server that is not marked for rebuild.

export type RepairPlan =
  /** `isShared`: other servers may have the same symptom. */
  | { readonly kind: 'keep'; readonly reason: string; readonly isShared?: boolean }
  /** A server is built from the copy that fits the cause. */
  | { readonly kind: 'replace'; readonly rebuildCause: RebuildCause }
  | Extract<RepairEffect, { readonly kind: 'hand-over' | 'reseed' }>;

type Cause = Exclude<RepairCause, { readonly kind: 'condemned' }>;
type Primary = PeerServer & { readonly id: string };

/** These errors show that the replica holds something that the primary lacked. */
const surplusErrors: ReadonlySet<number> = new Set([
  ErrorNumber.dbCreateExists,
  ErrorNumber.tableExists,
  ErrorNumber.dupFieldName,
  ErrorNumber.dupEntry,
  ErrorNumber.rowIsReferenced2,
  ErrorNumber.dupEntryWithKeyName,
]);
const operatorDecides = 'choose the data to keep with `binraft repair`';

/** `crashIndex` is what a server that keeps crashing had applied when it crashed. */
export function planRepair(cause: Cause, facts: RepairFacts, crashIndex: number): RepairPlan {
  if (facts.server === 'writable') return planForPrimary(cause, facts);
  const primary = primaryOf(facts);
  // A reseed needs no primary once its copy is here. That copy may be the only way to get one.
  if (cause.kind === 'overruled' && (primary === null || facts.copy.kind === 'ready'))
    return replace(cause.reason);
  if (primary === null) return keep('there is no primary, so no better data is known');
  // The log may fail on another version too, and a copy of the primary is the last resort then.
  if (!primary.isCompatible)
    return keep(`a copy of ${primary.id} cannot run on this version of MySQL; finish the upgrade`);
  if (cause.kind === 'overruled') return replace(cause.reason);
  if (primary.isDisputing)
    return keep(`it differs from ${primary.id}, and either may be right; ${operatorDecides}`);
  if (cause.kind === 'damaged')
    return cause.symptom
      ? planForSymptom(cause.symptom, primary, facts, crashIndex)
      : replace(cause.reason);
  if (facts.wasPrimary)
    return keep(`it was the primary, and may have the only right result; ${operatorDecides}`);
  return cause.kind === 'stuck' ? planForStuck(cause, primary, facts) : replace(cause.reason);
}

/** A symptom is damage only if other servers do not have it. */
function planForSymptom(
  symptom: Symptom,
  primary: Primary,
  facts: RepairFacts,
  crashIndex: number,
): RepairPlan {
  if (symptom.wasRebuilt) return keep('a rebuild has not cured this; read the MySQL error log');
  if (hasKnownFault(primary.data) || primary.mayBeDamaged)
    return keepShared(
      `the primary ${primary.id} is damaged or crashes too, so no better data is known`,
    );
  // A primary applies no log, so only another replica shows that the log can be applied.
  const replicas = facts.others.filter(({ id }) => id !== primary.id);
  const neededIndex = Math.min(crashIndex + 1, primary.appliedIndex);
  const isAnotherWell = replicas.some(
    ({ server }) => server?.isUp && !server.mayBeDamaged && server.appliedIndex >= neededIndex,
  );
  if (symptom.kind === 'crashes' && replicas.length > 0 && !isAnotherWell)
    return keepShared('no other replica is seen to apply the log without crashing');
  return replace(symptom.reason);
}

export function primaryOf({ others }: Pick<RepairFacts, 'others'>): Primary | null {
  const found = others.find(({ server }) => server?.isPrimary === true);
  return found?.server ? { ...found.server, id: found.id } : null;
}

/** A primary is never replaced. One with damaged files becomes a replica first. */
function planForPrimary(cause: Cause, { hasDisputes, others }: RepairFacts): RepairPlan {
  if (cause.kind !== 'damaged') return keep('it is the primary');
  if (hasDisputes) return keep(`the replicas differ from it; ${operatorDecides}`);
  const [target] = others
    .flatMap(({ id, server }) => (server?.canTakeOver ? { ...server, id } : []))
    .filter(({ isCompatible, data }) => isCompatible && compareDataStates(data, 'damaged') < 0)
    .toSorted((left, right) => left.rank - right.rank);
  if (target !== undefined) return { kind: 'hand-over', target: target.id };
  const isShared = others.every(({ server }) => server?.data === 'damaged');
  return { kind: 'keep', reason: 'no replica with intact pages can take over yet', isShared };
}

function planForStuck(
  { replicationStop, isCuredByCopy }: Extract<Cause, { readonly kind: 'stuck' }>,
  primary: Primary,
  facts: RepairFacts,
): RepairPlan {
  const { gtid, number, error, kind, isReplayed } = replicationStop;
  const fromIndex = facts.appliedIndex + 1;
  const followsStatement = facts.firstUnverified !== null && facts.firstUnverified <= fromIndex;
  // The log would only repeat a statement that is to blame, or a rebuild that has failed.
  const needsPrimary = isCuredByCopy && (followsStatement || isReplayed);
  // If another replica has applied the transaction, the fault is in this server alone.
  const isAlone = facts.others.some(
    ({ server }) => server?.isPrimary === false && server.appliedIndex >= fromIndex,
  );
  if (surplusErrors.has(number) && !isAlone && (needsPrimary || !facts.isLogWhole))
    return keep(`it may hold data that ${primary.id} has lost; ${operatorDecides}`);
  if (needsPrimary) {
    const reason = `it cannot apply ${gtid}: error ${number}: ${messageWithoutValues(error)}`;
    const first = Math.min(primary.verifiedIndex + 1, fromIndex);
    return {
      kind: 'reseed',
      request: { reason, fromIndex, isStuck: true, primary: primary.id },
      trustedIndex: facts.verifiedIndex,
      barrier: isAlone ? null : { first, last: fromIndex },
    };
  }
  if (kind !== 'data' || isReplayed) return keep('a rebuild would stop at the same transaction');
  const reason = `its data does not fit the log: ${gtid} cannot be applied, error ${number}: ${messageWithoutValues(error)}`;
  return replace(reason, gtid);
}

function keep(reason: string): RepairPlan {
  return { kind: 'keep', reason };
}

function keepShared(reason: string): RepairPlan {
  return { kind: 'keep', reason, isShared: true };
}

function replace(reason: string, gtids = ''): RepairPlan {
  return { kind: 'replace', rebuildCause: { reason, gtids } };
}
