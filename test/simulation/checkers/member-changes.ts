import type { Effect } from '../../../raft/core/effects.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import { type Membership, memberOf } from '../../../raft/core/membership.ts';
import { decodeMembership } from '../../../raft/core/membership-codec.ts';
import { bootstrapIndex } from '../../../raft/core/membership-history.ts';
import type { NodeId } from '../../../raft/core/types.ts';
import { doQuorumsMeet } from '../../raft/quorums.ts';
import type { Ledger } from './ledger.ts';
import { entryName, type RaftChecker, type RaftView, type ViolationSink } from './raft-checker.ts';

/**
 * I11 (Raft thesis §4): a leader begins a membership change only when an entry of its own term (R4)
 * and the previous configuration (R5) are committed, and the quorums of consecutive configurations
 * intersect. `QuorumLog` checks that learners never count (I9). Also, no member of the newest
 * committed configuration may consider itself removed, or it would never campaign again. These runs
 * never reuse a node id.
 */
export class MemberChanges implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #ledger: Ledger;
  /** For each process, the index of its configuration before the step. */
  readonly #before = new WeakMap<RaftView, number>();
  #committed: Membership | null;
  readonly #history: { readonly index: number; readonly membership: Membership }[] = [];

  constructor(sink: ViolationSink, ledger: Ledger, initial: Membership) {
    this.#sink = sink;
    this.#ledger = ledger;
    this.#committed = initial;
  }

  /** Configurations that were committed. */
  get count(): number {
    return this.#history.length;
  }

  started(node: RaftView): void {
    this.#before.set(node, node.status.membershipIndex);
  }

  stepped(node: RaftView, _input: Input, effects: readonly Effect[]): void {
    const { membershipIndex, role, term, isRemoved } = node.status;
    if (isRemoved) this.#checkRemoved(node);
    const before = this.#before.get(node) ?? 0;
    if (membershipIndex === before) return;
    this.#before.set(node, membershipIndex);
    if (role !== 'leader') return;
    for (const effect of effects) {
      if (effect.kind !== 'persist') continue;
      const begun = effect.entries.filter(
        (entry) => entry.kind === EntryKind.membership && entry.term === term,
      );
      let previous = before;
      for (const entry of begun) {
        this.#begun(node, entry, previous);
        previous = entry.index;
      }
    }
  }

  committed(entry: Entry): void {
    if (entry.kind !== EntryKind.membership) return;
    const decoded = decodeMembership(entry.payload);
    if (decoded.kind !== 'membership') {
      this.#sink.check(false, 'I11', () => `${entryName(entry)} holds no configuration`);
      return;
    }
    const before = this.#committed;
    const { membership } = decoded;
    if (before !== null && entry.index === bootstrapIndex) this.#checkBootstrap(before, membership);
    this.#committed = membership;
    this.#history.push({ index: entry.index, membership });
    this.#sink.check(
      before === null || doQuorumsMeet(before, membership),
      'I11',
      () => `the configuration of ${entryName(entry)} has a quorum of its own`,
    );
  }

  /** A cluster must bootstrap with all initial members, even if one has wrong settings. */
  #checkBootstrap(initial: Membership, membership: Membership): void {
    const namesOf = ({ incoming }: Membership): string => incoming.map(({ id }) => id).join(', ');
    this.#sink.check(
      namesOf(initial) === namesOf(membership),
      'I11',
      () => `the cluster begins with ${namesOf(membership)} in place of ${namesOf(initial)}`,
    );
  }

  #checkRemoved({ id, status }: RaftView): void {
    this.#sink.check(
      this.#committed === null ||
        memberOf(this.#committed, id) === null ||
        this.#isOnItsWay(id, status.membershipIndex),
      'I11',
      () => `${id} takes itself for removed, with the configuration of ${status.membershipIndex}`,
    );
  }

  /** A new member may have got a removal notice, and not yet the later entry that adds it. */
  #isOnItsWay(id: NodeId, membershipIndex: number): boolean {
    const since = this.#history.filter(({ index }) => index >= membershipIndex);
    return since.some(({ membership }) => memberOf(membership, id) === null);
  }

  #begun(node: RaftView, entry: Entry, previous: number): void {
    const { commitIndex, term } = node.status;
    this.#sink.check(
      this.#ledger.at(commitIndex)?.term === term,
      'I11',
      () => `${node.id} changes members by ${entryName(entry)} before it committed in term ${term}`,
    );
    this.#sink.check(
      previous <= commitIndex,
      'I11',
      () => `${node.id} changes members by ${entryName(entry)} before ${previous} is committed`,
    );
  }
}
