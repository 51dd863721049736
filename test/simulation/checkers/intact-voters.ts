import type { Effect } from '../../../raft/core/effects.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import { isVoting, type Member, memberOf } from '../../../raft/core/membership.ts';
import type { MemberDisk } from './quorum-log.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

/**
 * C10: a leader demotes a voter unasked only if the recorded disk has lost data. Clients notice a
 * voter that is wrongly distrusted only while a majority needs it.
 */
export class IntactVoters implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #disks: () => readonly MemberDisk[];

  constructor(sink: ViolationSink, disks: () => readonly MemberDisk[]) {
    this.#sink = sink;
    this.#disks = disks;
  }

  stepped(node: RaftView, input: Input, effects: readonly Effect[]): void {
    if (input.kind !== 'tick' || !effects.some(({ kind }) => kind === 'membership-changed')) return;
    const { membership } = node.status;
    for (const voter of membership.outgoing.filter(isVoting)) {
      this.#sink.check(
        memberOf(membership, voter.id)?.kind !== 'learner' || this.#hasLostData(voter),
        'C10',
        () => `${node.id} demotes ${voter.id}, whose disk is intact`,
      );
    }
  }

  #hasLostData(voter: Member): boolean {
    return this.#disks().some(({ disk }) => disk.former.some(({ name }) => name === voter.disk));
  }
}
