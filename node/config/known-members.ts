import { FatalError } from '../../base/fatal.ts';
import type { Member, Membership } from '../../raft/core/membership.ts';
import { allMembers, isWithoutState, memberOf } from '../../raft/core/membership.ts';
import { decodeMembership } from '../../raft/core/membership-codec.ts';
import { nodeId } from '../../raft/core/types.ts';
import type { LogStoreState } from '../../raft/log-store.ts';
import type { NodeConfig } from './config-schema.ts';

/** The newest configurations that the log holds, the oldest first. */
export function configurationsOf(
  log: Pick<LogStoreState, 'membershipEntries' | 'snapshot'>,
): readonly Membership[] {
  return [
    ...(log.snapshot?.membership ? [log.snapshot.membership.membership] : []),
    ...log.membershipEntries.flatMap(({ payload }) => {
      const decoded = decodeMembership(payload);
      return decoded.kind === 'membership' ? [decoded.membership] : [];
    }),
  ];
}

/**
 * Throws FatalError CONFIG_INVALID if `node.yaml` and the Raft log list different members. The log
 * defines the membership and the file only gives addresses, so a difference means that somebody has
 * tried to change the members by editing the file. The file may still list a removed member, and
 * need not list an added one. `listedBefore` is its list at the last start.
 */
export function checkMembers(
  log: Pick<LogStoreState, 'membershipEntries' | 'snapshot'>,
  file: Pick<NodeConfig, 'members' | 'node' | 'witnesses'> &
    Partial<Pick<NodeConfig, 'membership'>>,
  listedBefore: readonly string[] = [],
): void {
  const configurations = configurationsOf(log);
  const current = configurations.at(-1);
  if (current === undefined) return;
  const self = memberOf(current, nodeId(file.node));
  if (self !== null && isWithoutState(self) !== file.witnesses.includes(file.node)) {
    const message = `${file.node} is ${isWithoutState(self) ? 'a' : 'not a'} witness according to the Raft log: correct witnesses in node.yaml, or replace the node`;
    throw new FatalError('CONFIG_INVALID', message);
  }
  if (file.membership === 'declared') {
    const witness = allMembers(current).find(isWithoutState);
    if (witness === undefined) return;
    const message = `${witness.id} is a witness according to the Raft log: replace it with a full node before you set membership: declared`;
    throw new FatalError('CONFIG_INVALID', message);
  }
  const members: readonly string[] = allMembers(current).map(({ id }) => id);
  const known: readonly string[] = [
    ...listedBefore,
    ...configurations.flatMap(allMembers).map(({ id }) => id),
  ];
  const named = file.members.map(({ id }) => id);
  const isAdded = ({ id, address }: Member): boolean =>
    address !== null && !listedBefore.includes(id);
  const isSame =
    allMembers(current).every((member) => named.includes(member.id) || isAdded(member)) &&
    named.every((id) => known.includes(id));
  if (isSame) return;
  throw new FatalError(
    'CONFIG_INVALID',
    [
      'node.yaml names other members than the log of this cluster:',
      `  node.yaml: ${named.toSorted().join(', ')}`,
      `  the log:   ${members.toSorted().join(', ')}`,
      '  List the members of the log in node.yaml, with their addresses, and start again. A removed node may stay in the list.',
      '  To change the membership, use `binraft add` and `binraft remove`; editing this file does not change it.',
    ].join('\n'),
  );
}
