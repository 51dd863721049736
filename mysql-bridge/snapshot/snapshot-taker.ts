import { encodeCheckpoint } from '../ledger/ledger-checkpoint.ts';
import { roomFault } from './core/snapshot-policy.ts';
import { PageDamagedError } from './file-sum.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

const pollMs = 100;
/** A replica that follows is a moment behind its log; for one that catches up nobody waits. */
const waitMsMax = 60_000;

/** Takes one snapshot of the node's own server. The caller aborts it when the role changes. */
export async function takeSnapshot(
  parts: SnapshotParts,
  memory: SnapshotMemory,
  signal: AbortSignal,
): Promise<void> {
  const { bridge, clock, connect, logger, mysqlVersion, raft, shelf } = parts;
  const begunMs = clock.monotonicMs();
  const { record } = parts.ledger;
  const { index, term } = record.settled;
  // As text: the ledger goes on.
  const ledger = encodeCheckpoint(record);
  if (index === 0) throw new Error('the log is empty');
  // A replica's copy does not do for a primary that is asked for its own.
  const isPrimary = bridge.state.kind === 'primary';
  const there = memory.sound.find((note) => note.index === index);
  if (there !== undefined && (!isPrimary || there.takenBy === raft.status.id)) return;

  const until = async (isSo: () => boolean): Promise<void> => {
    const endsMs = clock.monotonicMs() + waitMsMax;
    while (!isSo() || bridge.status.appliedIndex < index) {
      // No other node takes one meanwhile, and this one may need theirs.
      if (bridge.status.standstill !== null) throw new Error('its MySQL cannot apply the log');
      if (clock.monotonicMs() > endsMs)
        throw new Error(
          `its MySQL is ${index - bridge.status.appliedIndex} entries behind the log`,
        );
      await clock.delay(pollMs, { signal });
    }
  };
  await until(() => raft.describeSnapshot(index) !== null);
  const meta = raft.describeSnapshot(index);
  if (meta === null) throw new Error('a snapshot of another node has replaced the log');
  const noRoom = roomFault({
    freeBytes: await shelf.freeBytes(),
    tableBytes: await shelf.tableBytes(),
  });
  if (noRoom !== null) throw new Error(noRoom);

  const takenBy = raft.status.id;
  // A clock that was set back must not make it look like one of those that are suspect.
  const suspectMs = Date.parse(memory.known.suspicions[takenBy] ?? '') || 0;
  const takenAt = new Date(Math.max(clock.wallMs(), suspectMs + 1)).toISOString();
  const { membership } = meta;
  const copied = shelf.copyServer({
    head: { version: 2, index, term, ledger, membership, mysqlVersion, takenBy, takenAt },
    signal,
    connect,
    // One full health check after the copy detects earlier writes that bypassed the log.
    vouch: async () => {
      const { commitIndex } = raft.status;
      const polls = bridge.trustedPolls + 2;
      await until(() => bridge.trustedPolls >= polls);
      signal.throwIfAborted();
      if (bridge.status.rebuild !== 'none') throw new Error('its MySQL is to be rebuilt');
      return commitIndex;
    },
  });
  try {
    await copied;
  } catch (thrown) {
    if (thrown instanceof PageDamagedError) parts.onDamage(thrown.message);
    throw thrown;
  }
  parts.onDamage(null);
  logger.info('snapshot-taken', { index, tookMs: Math.round(clock.monotonicMs() - begunMs) });
}
