import { silentLogger } from '../../../../base/logger.ts';
import { formatGtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  BinlogIntake,
  type BinlogIntakeOptions,
  type Dump,
  type IntakeRounds,
} from '../../../../mysql-bridge/replication/intake/binlog-intake.ts';
import type { IntakeTimings } from '../../../../mysql-bridge/replication/intake/commit-timings.ts';
import type { DumpListener } from '../../../../mysql-bridge/server/client/dump-client.ts';
import { term } from '../../../../raft/core/types.ts';
import type { ProposalReceipt } from '../../../../raft/raft-api.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import {
  dumpHead,
  FileBuilder,
  headEnd,
  packetOf,
  piecesOf,
} from '../../formats/binlog/stream-builder.ts';

/** An in-memory log that refuses proposals on demand. */
export class RefusingRaft extends ArrayRaft {
  refusal: Error | null = null;

  override propose(payloads: readonly Uint8Array[]): ProposalReceipt {
    if (this.refusal !== null) throw this.refusal;
    return super.propose(payloads);
  }
}

/** An intake with a dump that a test feeds. */
export class IntakeNode {
  readonly raft: RefusingRaft = new RefusingRaft();
  readonly acks: bigint[] = [];
  readonly errant: string[] = [];
  readonly reused: string[] = [];
  readonly logged: GtidSet = new GtidSet();
  readonly lost: string[] = [];
  /** The calls to `IntakeTimings`, each with the acks sent by then. */
  readonly reported: string[] = [];
  /** The calls to `IntakeRounds`, each with the acks sent by then. */
  readonly rounds: string[] = [];
  isPaused = false;
  isClosed = false;
  listener: DumpListener | null = null;
  readonly intake: BinlogIntake;
  #offset = headEnd;

  constructor(options: Partial<BinlogIntakeOptions> = {}) {
    this.intake = new BinlogIntake({
      socketPath: '/nowhere',
      account: { user: 'binraft', password: '' },
      serverId: 99,
      replicaUuid: '00000000-0000-0000-0000-000000000001',
      raft: this.raft,
      isLogged: (gtid) => this.logged.has(gtid),
      clock: new FakeClock(),
      logger: silentLogger,
      timings: this.#timings(),
      commitRounds: this.#rounds(),
      openDump: () => Promise.resolve(this.#dump()),
      ...options,
    });
    this.intake.onErrant((gtid) => this.errant.push(formatGtid(gtid)));
    this.intake.onReused((gtid) => this.reused.push(formatGtid(gtid)));
    this.intake.onLost((reason) => this.lost.push(reason));
  }

  receive(packet: Uint8Array): void {
    this.listener?.onPieces(piecesOf(packet, () => Number.MAX_SAFE_INTEGER));
  }

  /**
   * Feeds the events of a commit, of which the last asks for an ack. Returns their end position.
   */
  commitTransaction(number: bigint, rowBytes = 10): bigint {
    const file = new FileBuilder(this.#offset).transaction(number, [rowBytes]);
    file.events.forEach((event, index) => {
      this.receive(packetOf(event, index === file.events.length - 1));
    });
    this.#offset = file.offset;
    return file.offset;
  }

  #timings(): IntakeTimings {
    return {
      begin: () => this.reported.push('begin'),
      received: (commitTimestampUs) => {
        this.reported.push(`received, written at ${commitTimestampUs}`);
        return 77;
      },
      proposed: ({ lastIndex, receivedAtMs, connectionId, needsAck }) =>
        this.reported.push(
          `proposed ${lastIndex} at ${receivedAtMs} for ${connectionId}${needsAck ? '' : ', no ack'}`,
        ),
      acking: (upTo) => this.reported.push(`acking ${upTo} after ${this.acks.length} acks`),
    };
  }

  #rounds(): IntakeRounds {
    return {
      propose: (propose) => {
        this.rounds.push('proposing');
        const receipt = propose();
        this.rounds.push(`proposed ${receipt.firstIndex}`);
        return receipt;
      },
      committed: (index, inTerm) =>
        this.rounds.push(`committed ${index} in ${inTerm} after ${this.acks.length} acks`),
    };
  }

  #dump(): Dump {
    const node = this;
    return {
      get isPaused() {
        return node.isPaused;
      },
      pause: () => {
        this.isPaused = true;
      },
      resume: () => {
        this.isPaused = false;
      },
      start: (_exclude, listener) => {
        this.listener = listener;
      },
      sendAck: ({ offset }) => {
        this.acks.push(offset);
      },
      close: () => {
        this.isClosed = true;
        return Promise.resolve();
      },
    };
  }
}

export async function attached(options?: Partial<BinlogIntakeOptions>): Promise<IntakeNode> {
  const node = new IntakeNode(options);
  await node.intake.attach(new GtidSet());
  for (const event of dumpHead) node.receive(packetOf(event));
  return node;
}

export async function leading(
  inTerm: number,
  options?: Partial<BinlogIntakeOptions>,
): Promise<IntakeNode> {
  const node = await attached(options);
  node.raft.change({ role: 'leader', term: term(inTerm) });
  node.intake.beginProposing(inTerm);
  return node;
}
