import { codeOf, messageOf } from '../base/errors.ts';
import type { MemberReport, MemberRequest } from '../cluster/member-change.ts';
import { nodeId } from '../raft/core/types.ts';
import type { MemberChange, Raft } from '../raft/index.ts';
import type { NodeConfig } from './config/config-schema.ts';

type Settings = Pick<NodeConfig, 'members' | 'witnesses'>;

/** Nothing says whether it came about. */
const unsettledCodes: readonly (string | undefined)[] = [
  'RAFT_MEMBERSHIP_UNSETTLED',
  'RAFT_SHUTTING_DOWN',
];

/**
 * Has the leader change the members, and says how that ended. Never rejects. A node that comes back
 * is a learner until it is caught up; what it held before is a part of the log, or is overwritten
 * like every other old tail.
 */
export async function changeMembers(
  raft: Pick<Raft, 'changeMembership'>,
  settings: Settings,
  request: MemberRequest,
): Promise<MemberReport> {
  try {
    const index = await raft.changeMembership([changeOf(settings, request)]);
    return { outcome: 'changed', reason: `committed at index ${index}` };
  } catch (thrown) {
    const isUnsettled = unsettledCodes.includes(codeOf(thrown));
    return { outcome: isUnsettled ? 'unknown' : 'refused', reason: messageOf(thrown) };
  }
}

function changeOf({ members, witnesses }: Settings, request: MemberRequest): MemberChange {
  const { kind, node } = request;
  const id = nodeId(node);
  if (kind === 'remove') return { kind, id };
  const place = members.find((member) => member.id === node);
  const address = request.address ?? (place ? { host: place.host, port: place.raftPort } : null);
  const promotion = (request.isWitness ?? witnesses.includes(node)) ? 'witness' : 'voter';
  return { kind, member: { id, kind: 'learner', address, promotion } };
}
