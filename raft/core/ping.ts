import type { Message, ReadIndexRequest } from './messages.ts';
import { allVoters } from './quorum.ts';
import type { RaftState } from './state.ts';
import { type NodeId, term } from './types.ts';

// A ping shows that a voter can be reached in both directions. Unlike a heartbeat, it resets no
// election timer, and its answer confirms no read and no lease. It is a request for a read index of
// term 0, which has no leader. So every node answers with a refusal.

/** The ids of reads begin at 1. */
export const pingReadId = 0;

const ping: ReadIndexRequest = {
  kind: 'read-index-request',
  term: term(0),
  readId: pingReadId,
  incarnation: 0,
};

export function isPing(message: Message): boolean {
  return message.kind === ping.kind && message.readId === pingReadId;
}

export function pingVoters(state: RaftState): void {
  for (const voter of allVoters(state.voters)) {
    if (voter !== state.config.self) state.send(voter, ping, 'nothing');
  }
}

export function hasAnsweredPing(state: RaftState, voter: NodeId, sinceTick: number): boolean {
  return (state.pingAnswerTicks.get(voter) ?? Number.NEGATIVE_INFINITY) >= sinceTick;
}
