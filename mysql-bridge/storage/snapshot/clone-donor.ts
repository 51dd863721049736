import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { logIndex } from '../../../raft/core/types.ts';
import type { DamagedPage } from '../../formats/innodb/page-check.ts';
import { isServerUp } from '../../replication/role/core/role-servers.ts';
import { PageDamagedError } from '../../server/copy/file-sum.ts';
import { type CloneReply, type CloneRequest, cloneSilenceMs } from './clone-protocol.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';
import { confirmCopy, describeCopy } from './snapshot-taker.ts';

/**
 * A server with damaged pages donates again after this many polls, in case the table was dropped.
 */
const damagedPolls = 120;

interface Donation {
  readonly id: string;
  readonly recipient: string;
  /** Aborted when the donation is over, for whatever reason. */
  readonly stop: AbortController;
  readonly copied: PromiseWithResolvers<void>;
  /** The page damage that was known when the donation began. */
  readonly damage: string | null;
  readonly begunMs: number;
  lastRequestMs: number;
  reply: CloneReply;
}

/** Lets one other node at a time clone this node's running MySQL. It writes nothing to disk. */
export class CloneDonor {
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  readonly #obstacle: () => string | null;
  /** The latest donation is kept after it ends, because its recipient may repeat a request. */
  #latest: Donation | null = null;

  /** `obstacle` says why the server cannot be copied now. */
  constructor(parts: SnapshotParts, memory: SnapshotMemory, obstacle: () => string | null) {
    this.#parts = parts;
    this.#memory = memory;
    this.#obstacle = obstacle;
  }

  get recipient(): string | null {
    return this.#current?.recipient ?? null;
  }

  /** Never rejects. */
  async answer(request: CloneRequest): Promise<CloneReply> {
    if (request.step === 'report') {
      await this.#receiveReport(request.id, request.damagedPage).catch(endOnAssertion);
      return { kind: 'wait' };
    }
    const donation = this.#latest;
    if (donation?.id !== request.id)
      return request.step === 'begin'
        ? this.#begin(request)
        : { kind: 'refused', reason: 'it has restarted, or has begun another clone' };
    donation.lastRequestMs = this.#parts.clock.monotonicMs();
    if (request.step === 'confirm') donation.copied.resolve();
    if (request.step === 'cancel') this.stop('the clone was cancelled');
    return donation.reply;
  }

  /** Aborts when connections for this clone must end. Null if there is no such clone. */
  signalOf(id: string): AbortSignal | null {
    return this.#current?.id === id ? this.#current.stop.signal : null;
  }

  /** Ends a donation whose server or recipient is gone. A switchover does not end it. */
  poll(): void {
    const { bridge, clock, limits } = this.#parts;
    if (this.#current === null) return;
    const { begunMs, lastRequestMs } = this.#current;
    const endsMs = lastRequestMs + cloneSilenceMs(lastRequestMs - begunMs, limits.pollMs);
    if (!isServerUp(bridge.state.kind)) this.stop(`its MySQL is ${bridge.state.kind} now`);
    else if (clock.monotonicMs() > endsMs) this.stop('the recipient was silent');
  }

  stop(reason: string): void {
    const donation = this.#current;
    if (donation === null) return;
    donation.reply = { kind: 'refused', reason };
    donation.stop.abort(new Error(reason));
    donation.copied.resolve();
  }

  get #current(): Donation | null {
    return this.#latest?.stop.signal.aborted === false ? this.#latest : null;
  }

  #begin({ id, recipient, fromIndex }: CloneRequest & { readonly step: 'begin' }): CloneReply {
    const { bridge, clock, limits } = this.#parts;
    const lastRequestMs = clock.monotonicMs();
    if (this.recipient === recipient) this.stop('the recipient has begun again');
    const { damage } = bridge.status.repair;
    const idleMs = lastRequestMs - (this.#latest?.lastRequestMs ?? Number.NEGATIVE_INFINITY);
    const reason = this.#obstacle() ?? (idleMs < damagedPolls * limits.pollMs ? damage : null);
    if (reason !== null) return { kind: 'refused', reason };
    const donation: Donation = {
      id,
      recipient,
      damage,
      begunMs: lastRequestMs,
      lastRequestMs,
      stop: new AbortController(),
      copied: Promise.withResolvers(),
      reply: { kind: 'wait' },
    };
    this.#latest = donation;
    this.#donate(donation, fromIndex).catch((thrown: unknown) => {
      endOnAssertion(thrown);
      if (this.#current === donation) this.stop(messageOf(thrown));
    });
    return donation.reply;
  }

  async #donate(donation: Donation, fromIndex: number): Promise<void> {
    const { account, ledger, limits, logger, storage } = this.#parts;
    const { signal } = donation.stop;
    await ledger.caughtUpTo(logIndex(fromIndex), { signal });
    const head = await describeCopy(this.#parts, this.#memory, signal);
    if (head.index < fromIndex) throw new Error(`log index ${fromIndex} is inside a transaction`);
    const offer = {
      head,
      account: { user: account.user, password: account.password },
      tableBytes: await storage.server.tableBytes(),
      clonedBytes: await storage.server.clonedBytes(),
      rootPassword: await storage.server.rootPassword(),
      mebibytesPerSecond: limits.bytesPerSecond / 1024 / 1024,
    };
    signal.throwIfAborted();
    donation.reply = { kind: 'offer', offer };
    await donation.copied.promise;
    const reachesAtMost = await confirmCopy(this.#parts, signal);
    signal.throwIfAborted();
    donation.reply = { kind: 'confirmed', reachesAtMost };
    donation.stop.abort();
    logger.info('clone-sent', { recipient: donation.recipient, index: head.index });
  }

  /** The recipient's own disk may have damaged the page, so it is read here again. */
  async #receiveReport(id: string, page: DamagedPage | null): Promise<void> {
    const { bridge, onDamage, storage } = this.#parts;
    if (page !== null) {
      if (await storage.server.isPageDamaged(page)) onDamage(new PageDamagedError(page).message);
    } else if (this.#latest?.id === id && this.#latest.damage === bridge.status.repair.damage) {
      onDamage(null);
    }
  }
}
