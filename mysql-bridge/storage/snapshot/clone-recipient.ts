import { endOnAssertion } from '../../../base/fatal.ts';
import { PageDamagedError } from '../../server/copy/file-sum.ts';
import {
  type CloneOffer,
  type CloneReply,
  type CloneStep,
  cloneSilenceMs,
} from './clone-protocol.ts';
import type { SnapshotJobs } from './snapshot-jobs.ts';
import type { SnapshotParts } from './snapshot-parts.ts';
import type { CopyTask } from './snapshot-storage.ts';

/** While the recipient waits for an answer, it asks this many times in each poll interval. */
const asksPerPoll = 25;

export interface CloneTask {
  readonly donor: string;
  /** The clone must include the log up to this index. */
  readonly fromIndex: number;
  /** Rejects if a clone of this size does not fit. */
  readonly checkSpace: (tableBytes: number) => Promise<void>;
  /** Writes the clone to its destination. */
  readonly write: (task: CopyTask) => Promise<void>;
}

/** The recipient's side of one clone of another node's MySQL. */
export class CloneRecipient {
  readonly #parts: SnapshotParts;
  readonly #task: CloneTask;
  readonly #id: string;
  readonly #failed = new AbortController();
  readonly #signal: AbortSignal;
  readonly #begunMs: number;
  #answeredMs: number;

  constructor(parts: SnapshotParts, task: CloneTask, signal: AbortSignal) {
    const { clock, raft } = parts;
    this.#parts = parts;
    this.#task = task;
    this.#id = `${raft.status.id}-${clock.wallMs()}-${Math.round(clock.monotonicMs())}`;
    this.#signal = AbortSignal.any([signal, this.#failed.signal]);
    this.#begunMs = clock.monotonicMs();
    this.#answeredMs = this.#begunMs;
  }

  /** Returns the log index of the clone. */
  async run(jobs: Pick<SnapshotJobs, 'track'>): Promise<number> {
    const { clock, logger } = this.#parts;
    const { donor, fromIndex, checkSpace } = this.#task;
    try {
      const { offer } = await this.#askUntil('offer', { step: 'begin', fromIndex });
      const { index } = offer.head;
      await checkSpace(offer.tableBytes);
      const copy = { index, donor, totalBytes: offer.clonedBytes };
      logger.info('clone-begun', copy);
      await this.#copy(offer, jobs.track(copy));
      await this.#send({ step: 'report', damagedPage: null });
      const tookMs = Math.round(clock.monotonicMs() - this.#begunMs);
      logger.info('clone-received', { index, donor, tookMs });
      return index;
    } catch (thrown) {
      const error: unknown = this.#signal.aborted ? this.#signal.reason : thrown;
      this.#failed.abort(error);
      if (error instanceof PageDamagedError)
        await this.#send({ step: 'report', damagedPage: error.page });
      await this.#send({ step: 'cancel' });
      throw error;
    }
  }

  async #copy(offer: CloneOffer, onProgress: CopyTask['onProgress']): Promise<void> {
    const { clock, donors, installation, limits } = this.#parts;
    const { donor, write } = this.#task;
    const stopAsking = clock.every(limits.pollMs, () => {
      this.#ask({ step: 'copy' }).catch((thrown: unknown) => {
        endOnAssertion(thrown);
        this.#failed.abort(thrown);
      });
    });
    await write({
      head: offer.head,
      signal: this.#signal,
      onProgress,
      source: {
        kind: 'peer',
        offer,
        installation,
        openTunnel: (client, signal) => donors.openTunnel(donor, { id: this.#id, client, signal }),
      },
      confirm: async () => {
        stopAsking();
        return (await this.#askUntil('confirmed', { step: 'confirm' })).reachesAtMost;
      },
    }).finally(stopAsking);
  }

  async #askUntil<Kind extends CloneReply['kind']>(
    kind: Kind,
    step: CloneStep,
  ): Promise<Extract<CloneReply, { readonly kind: Kind }>> {
    const { clock, limits } = this.#parts;
    for (;;) {
      const reply = await this.#ask(step);
      if (reply?.kind === kind) return reply as Extract<CloneReply, { readonly kind: Kind }>;
      await clock.delay(limits.pollMs / asksPerPoll, { signal: this.#signal });
    }
  }

  /** Null if the donor did not answer. Throws if it refuses, or if waiting has no point. */
  async #ask(step: CloneStep): Promise<CloneReply | null> {
    const { donor } = this.#task;
    const reply = await this.#send(step);
    if (reply?.kind === 'refused') throw new Error(`${donor} cannot be cloned: ${reply.reason}`);
    const { clock, limits } = this.#parts;
    const silenceMs = cloneSilenceMs(this.#answeredMs - this.#begunMs, limits.pollMs);
    if (reply !== null) this.#answeredMs = clock.monotonicMs();
    // Before the copy has begun, another donor costs nothing.
    else if (step.step === 'begin' || clock.monotonicMs() - this.#answeredMs >= silenceMs)
      throw new Error(`${donor} does not answer`);
    return reply;
  }

  #send(step: CloneStep): Promise<CloneReply | null> {
    const { donors, raft } = this.#parts;
    return donors.ask(this.#task.donor, { ...step, id: this.#id, recipient: raft.status.id });
  }
}
