import { assert } from '../../../base/assert.ts';
import type { Effect } from '../../../raft/core/effects.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { SnapshotMeta } from '../../../raft/core/snapshot.ts';
import type { MachineStatus, MemberView } from '../../../raft/core/status.ts';
import type { LogIndex, NodeId } from '../../../raft/core/types.ts';
import type { Machine } from '../../../raft/machine.ts';
import { differsOnlyInProgress } from '../../support/only-progress.ts';
import type { RaftChecker, RaftView } from '../checkers/raft-checker.ts';
import type { SimLogDisk, SimProcess } from '../kernel/index.ts';
import { ShadowLog } from './shadow-log.ts';

/** A Raft machine whose every step the checkers see, before its effects run. */
export class ObservedMachine implements Machine, RaftView {
  readonly id: NodeId;
  readonly disk: SimLogDisk;
  readonly log: ShadowLog;
  readonly #process: SimProcess;
  readonly #machine: Machine;
  readonly #checkers: readonly RaftChecker[];

  constructor(options: {
    readonly id: NodeId;
    readonly disk: SimLogDisk;
    readonly process: SimProcess;
    readonly machine: Machine;
    readonly checkers: readonly RaftChecker[];
  }) {
    this.id = options.id;
    this.disk = options.disk;
    this.log = new ShadowLog(options.disk);
    this.#process = options.process;
    this.#machine = options.machine;
    this.#checkers = options.checkers;
    for (const checker of this.#checkers) checker.started?.(this);
  }

  get status(): MachineStatus {
    return this.#machine.status;
  }

  get leadingTerm(): Machine['leadingTerm'] {
    return this.#machine.leadingTerm;
  }

  get progress(): Machine['progress'] {
    return this.#machine.progress;
  }

  get quorumRound(): number {
    return this.#machine.quorumRound;
  }

  isOnlyProgressSince(shown: MemberView): boolean {
    const isOnlyProgress = this.#machine.isOnlyProgressSince(shown);
    const isRight = isOnlyProgress === differsOnlyInProgress(shown, this.status);
    assert(isRight, 'listeners hear of every change of the status, and not of mere progress');
    return isOnlyProgress;
  }

  describeSnapshot(index: LogIndex): SnapshotMeta | null {
    return this.#machine.describeSnapshot(index);
  }

  step(input: Input): readonly Effect[] {
    const effects = this.#machine.step(input);
    // Steps of a dead process are ignored.
    if (this.#process.isDead) return effects;
    for (const effect of effects) if (effect.kind === 'persist') this.log.follow(effect);
    for (const checker of this.#checkers) checker.stepped?.(this, input, effects);
    return effects;
  }
}
