import { CommandCode, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import { isPoolCheck } from './parted-client.ts';

/**
 * How far the drain of a node's sessions has come. Each stage also ends what the stages before it
 * end, and no stage interrupts a command.
 *
 * - `idle`: sessions outside a transaction end when they are idle, or when a pool checks them.
 *   Pools replace such a connection, and the application sees no error.
 * - `commands`: the next command outside a transaction is answered with "not executed".
 * - `transactions`: open transactions are rolled back.
 */
export type DrainStage = 'none' | 'idle' | 'commands' | 'transactions';

/**
 * A session counts as idle after this time without a command. Closing a connection that is in use
 * would cross its next command, and the client could not tell whether that was executed.
 */
export const drainIdleMs = 2000;

/**
 * The statements that drivers send when a connection returns to its pool. An error in response
 * would reach an application whose transaction has just committed.
 */
const cleanUpStatement = /^\s*(?:rollback|commit|set)\b/i;

/** A session between two commands. */
export interface PausedSession {
  readonly inTransaction: boolean;
  readonly idleMs: number;
  /** The first bytes of the command that has just arrived; null if there is none. */
  readonly next: Uint8Array | null;
}

/**
 * `end`: the session ends as an idle one does, without an answer to a pool's check. `refuse`: it
 * ends with an error in answer to the command that has arrived.
 */
export type DrainVerdict = 'stay' | 'end' | 'refuse';

export function drainVerdict(
  stage: DrainStage,
  { inTransaction, idleMs, next }: PausedSession,
): DrainVerdict {
  if (stage === 'none' || (inTransaction && stage !== 'transactions')) return 'stay';
  if (next === null) return idleMs >= drainIdleMs ? 'end' : 'stay';
  if (inTransaction) return 'refuse';
  if (isPoolCheck(next, wireHeaderBytes)) return 'end';
  return stage === 'idle' || (stage === 'commands' && isCleanUp(next)) ? 'stay' : 'refuse';
}

function isCleanUp(packet: Uint8Array): boolean {
  const code = packet[wireHeaderBytes];
  if (code !== CommandCode.query) return code === CommandCode.stmtClose;
  const text = packet.subarray(wireHeaderBytes + 1, wireHeaderBytes + 40);
  // With query attributes, the text follows two counts.
  return cleanUpStatement.test(String.fromCharCode(...text.filter((byte) => byte >= 0x20)));
}
