import { codeOf, messageOf } from '../base/errors.ts';
import { isWithoutState, type Membership } from '../raft/core/membership.ts';
import { nodeId } from '../raft/core/types.ts';
import type { MemberChange, Raft } from '../raft/index.ts';
import type { MemberReport, MemberRequest } from './cluster/member-change.ts';
import type { NodeConfig } from './config/config-schema.ts';

type Settings = Pick<NodeConfig, 'members' | 'witnesses'>;

/** After these errors it is not known whether the change took effect. */
const unsettledCodes: readonly (string | undefined)[] = [
  'RAFT_MEMBERSHIP_UNSETTLED',
  'RAFT_SHUTTING_DOWN',
];

/**
 * Proposes a membership change, and reports how it ended. Never rejects. A node that is added again
 * is a learner until it has caught up. Its old entries either match the log or are overwritten.
 */
export async function changeMembers(
  raft: Pick<Raft, 'changeMembership' | 'status'>,
  settings: Settings,
  request: MemberRequest,
): Promise<MemberReport> {
  if (request.isReplica === true && votingKindOf(settings, request) === 'witness')
    return {
      outcome: 'refused',
      reason: `${request.node} is a witness, and has no MySQL to read from`,
    };
  const isAboutVote = request.kind === 'promote' || request.kind === 'demote';
  const change = isAboutVote
    ? voteChangeOf(raft.status.membership, request)
    : changeOf(settings, request);
  if (typeof change === 'string') return { outcome: 'refused', reason: change };
  try {
    const index = await raft.changeMembership([change]);
    return { outcome: 'changed', reason: `committed at index ${index}` };
  } catch (thrown) {
    const isUnsettled = unsettledCodes.includes(codeOf(thrown));
    return { outcome: isUnsettled ? 'unknown' : 'refused', reason: messageOf(thrown) };
  }
}

function votingKindOf({ witnesses }: Settings, request: MemberRequest): 'voter' | 'witness' {
  return (request.isWitness ?? witnesses.includes(request.node)) ? 'witness' : 'voter';
}

function changeOf(settings: Settings, request: MemberRequest): MemberChange {
  const { kind, node } = request;
  const id = nodeId(node);
  if (kind === 'remove') return { kind, id };
  const listed = settings.members.find((member) => member.id === node);
  const address = request.address ?? (listed ? { host: listed.host, port: listed.raftPort } : null);
  const promotion = request.isReplica === true ? null : votingKindOf(settings, request);
  return { kind: 'add', member: { id, kind: 'learner', address, promotion } };
}

/** The change, or the reason to refuse it. Raft itself decides when a learner may begin to vote. */
function voteChangeOf(
  { incoming }: Membership,
  { kind, node }: MemberRequest,
): MemberChange | string {
  const member = incoming.find(({ id }) => id === node);
  if (member === undefined) return `${node} is not a member`;
  if (isWithoutState(member)) return `${node} is a witness, and a witness always votes`;
  if (kind === 'promote' && member.kind === 'voter') return `${node} votes already`;
  const promotion = kind === 'promote' ? 'voter' : null;
  return { kind: 'update', member: { ...member, kind: 'learner', promotion } };
}
