import { logIndex } from '../../raft/core/types.ts';
import { isServerReady } from '../role/core/role-servers.ts';
import type { HoldClaim } from './core/log-holds.ts';
import { claimsOf, isHeeded, MemberHolds, oldestHold } from './core/log-holds.ts';
import { keptSnapshots } from './core/snapshot-policy.ts';
import type { LogHold, SnapshotLabel, SnapshotPeer } from './core/snapshot-status.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** Removes the snapshots and the entries that nobody needs any more. */
export class LogCompactor {
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  readonly #members = new MemberHolds();
  #hold: LogHold | null = null;

  constructor(parts: SnapshotParts, memory: SnapshotMemory) {
    this.#parts = parts;
    this.#memory = memory;
  }

  get hold(): LogHold | null {
    return this.#hold;
  }

  async look(peers: readonly SnapshotPeer[]): Promise<void> {
    const { bridge, ledger, limits, logger, raft, shelf } = this.#parts;
    const heeded = await this.#heeded(peers);
    const logBytes = await this.#parts.logBytesBehind(0);
    const { firstIndex, commitIndex, persistedIndex } = raft.status;
    const reachedIndex = Math.min(commitIndex, persistedIndex, ledger.ledgerIndex);
    const [held, sound] = [indexesOf(shelf.held), indexesOf(this.#memory.sound)];
    const kept = keptSnapshots({ held, sound, holds: heeded, reachedIndex, count: limits.kept });
    const oldest = sound.find((index) => kept.includes(index) && index <= reachedIndex);
    // One that does not serve may be built from a snapshot right now.
    const isServing = isServerReady(bridge.state.kind);
    const hold = oldestHold({
      logBytes,
      heeded,
      everyLogBytes: limits.everyLogBytes,
      isFirstReleaseLetIn: this.#parts.isFirstReleaseLetIn(),
      own: [
        {
          by: oldest === undefined ? 'the lack of a snapshot' : 'the oldest snapshot',
          index: oldest ?? 0,
        },
        { by: 'its MySQL', index: isServing ? bridge.status.appliedIndex : 0 },
      ],
    });
    this.#hold = hold;
    if (isServing && kept.length < held.length) await shelf.keep(kept);
    if (hold.index < firstIndex || raft.describeSnapshot(logIndex(hold.index)) === null) return;
    // What MySQL has applied may not be on its disk yet, and after a crash only the log has it.
    if (!(await bridge.makeDurable(logIndex(hold.index)))) return;
    const upTo = await ledger.purge(logIndex(hold.index));
    if (upTo < firstIndex) return;
    raft.compact(upTo);
    logger.info('log-compacted', { upTo, heldBy: hold.by });
  }

  async #heeded(peers: readonly SnapshotPeer[]): Promise<readonly LogHold[]> {
    const { clock, raft, shelf } = this.#parts;
    const readers = this.#memory.known.readers.flatMap((place) => claimsOf(place, clock.wallMs()));
    const claims = [...this.#members.look(peers, raft.status), ...readers];
    return await heededHolds(claims, { ...this.#parts, freeBytes: await shelf.freeBytes() });
  }
}

/** The claims that count. What the log has lost already is held by nobody. */
async function heededHolds(
  claims: readonly HoldClaim[],
  node: Pick<SnapshotParts, 'limits' | 'logBytesBehind' | 'raft'> & { readonly freeBytes: number },
): Promise<readonly LogHold[]> {
  const { limits, logBytesBehind, raft, freeBytes } = node;
  const heeded: LogHold[] = [];
  for (const claim of claims.filter(({ index }) => index >= raft.status.firstIndex - 1)) {
    const { by, index } = claim;
    const sizes = { freeBytes, bytesMax: limits.heldLogBytes, bytes: await logBytesBehind(index) };
    if (isHeeded(claim, sizes)) heeded.push({ by, index });
  }
  return heeded;
}

function indexesOf(snapshots: readonly SnapshotLabel[]): number[] {
  return snapshots.map(({ index }) => index);
}
