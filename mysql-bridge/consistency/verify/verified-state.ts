import { counted } from '../../../base/counted.ts';
import { nameOf } from '../../formats/sql/table-sql.ts';
import { isDisputing } from '../repair/core/verdict.ts';
import type { VerificationStatus } from './verification-status.ts';

// What the status of a node says about how far its data is verified.

const namesShownMax = 3;

/** Whether statements wait for their first round. */
export function hasStatements(status: VerificationStatus | undefined): boolean {
  return status !== undefined && status.unverifiedStatements > (status.open?.length ?? 0);
}

/** Whether the statements up to this index have had their round. Objects may still be `open`. */
export function hasPassed(status: VerificationStatus, index: number): boolean {
  return !hasStatements(status) || status.verifiedIndex >= index;
}

/** The tables with retried or guessed rows up to this index. Null stands for all tables. */
export function uncomparedTables(
  { retried, guessed }: Pick<VerificationStatus, 'guessed' | 'retried'>,
  index: number = Infinity,
): readonly string[] | null {
  const retries = retried && retried.first <= index ? retried.tables : [];
  const guesses = guessed.filter(({ first }) => first <= index).map(({ table }) => nameOf(table));
  return retries && [...new Set([...retries, ...guesses])];
}

/** Whether a former primary is known to have nothing that only it has got right. */
export function isSuccessorVerified(
  former: { readonly id: string; readonly status: VerificationStatus },
  primary: VerificationStatus,
  ledUpTo: number,
): boolean {
  const { id, status } = former;
  return (
    [status, primary].every((one) => hasPassed(one, ledUpTo)) &&
    (status.open ?? []).length + status.disputes.length === 0 &&
    !isDisputing(primary.disputes, id) &&
    !primary.inherited &&
    uncomparedTables(primary, ledUpTo)?.length === 0
  );
}

/** The nodes whose data, as far as this one knows, no majority may overrule. */
export function keptNodes(self: string, status: VerificationStatus | undefined): readonly string[] {
  const { disputes = [], ledUpTo = null, inherited } = status ?? {};
  const contesting = disputes.flatMap(({ odd, ruling }) =>
    ruling === 'contested' || (ruling === 'tied' && inherited) ? odd : [],
  );
  return ledUpTo === null ? contesting : [self];
}

/** Everything that is not verified on a node, in words; null if there is nothing. */
export function unverifiedText(status: VerificationStatus): string | null {
  const { unverifiedStatements, open = [], inherited } = status;
  const statements = unverifiedStatements - open.length;
  const tables = uncomparedTables(status);
  const parts = [
    ...(statements > 0 ? [counted(statements, 'DDL or account statement')] : []),
    ...(open.length > 0 ? [listed(open.map(({ name }) => name))] : []),
    ...(tables?.length === 0 ? [] : [`replayed rows of ${tables ? listed(tables) : 'any table'}`]),
    ...(inherited ? ['the last statements of the former primary'] : []),
  ];
  return parts.length === 0 ? null : parts.join('; ');
}

function listed(names: readonly string[]): string {
  const shown = names.slice(0, namesShownMax).join(', ');
  return names.length > namesShownMax ? `${shown} and others` : shown;
}
