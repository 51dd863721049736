import { counted } from '../../../base/counted.ts';
import { spanText } from '../../../base/span-text.ts';
import type { MovePhase } from '../../../mysql-bridge/formats/protocol/move-phase.ts';

const phaseTexts: Readonly<Record<MovePhase, string>> = {
  copying: 'the import copies the source, which takes the writes',
  following: 'the source takes the writes',
  fencing: 'a cutover has paused writes',
  undoing: 'a cutover is being undone',
  opening: 'the cluster is being opened for writes',
  switched: 'the cluster takes the writes',
  'going-back': 'cutover --back has paused writes',
  returning: 'the source is being opened for writes',
  returned: 'the source takes the writes again',
  finishing: 'the way back is being removed',
  finished: 'the way back has been removed',
};

/** The move of a live database into the cluster, as the primary sees it. */
export interface DatabaseMove {
  /** `USER@HOST:PORT` of the old server. */
  readonly source: string;
  readonly phase: MovePhase;
  /** The time since the import last reported, or the phase last changed. */
  readonly silentSeconds: number;
  /** How far the cluster is behind the source; null unless the import follows and reaches it. */
  readonly lagSeconds: number | null;
  /** Null before the cutover, and after a cutover without a way back. */
  readonly wayBack: WayBackStatus | null;
}

export interface WayBackStatus {
  /** How far the old server is behind the cluster; null if it does not answer. */
  readonly lag: { readonly seconds: number; readonly transactions: number } | null;
  /** Why the way back may not work; null if it is healthy. */
  readonly fault: string | null;
}

const silentSecondsMax = 60;

export function isMovePhase(text: string): text is MovePhase {
  return Object.hasOwn(phaseTexts, text);
}

/** The phase and the lag, as a sentence without its full stop. */
export function moveText(move: DatabaseMove): string {
  const { source, phase, silentSeconds, lagSeconds, wayBack } = move;
  const parts = [`the move from ${source} is in the phase "${phase}": ${phaseTexts[phase]}`];
  if (phase === 'following' && lagSeconds !== null)
    parts.push(`The cluster is ${spanText(1000 * lagSeconds)} behind the source`);
  if (phase === 'copying' || phase === 'following')
    parts.push(`The import last reported ${spanText(1000 * silentSeconds)} ago`);
  if (phase === 'switched' && wayBack === null) parts.push('There is no way back');
  if (wayBack?.lag) {
    const { seconds, transactions } = wayBack.lag;
    const count = counted(transactions, 'transaction');
    parts.push(`The source is ${spanText(1000 * seconds)} (${count}) behind the cluster`);
  }
  return parts.join('. ');
}

/** Describes what needs an operator; null if nothing does. */
export function moveFault({
  source,
  phase,
  silentSeconds,
  lagSeconds,
  wayBack,
}: DatabaseMove): string | null {
  if (phase === 'returned') return null;
  if (phase === 'switched')
    return wayBack?.fault ? `the way back to ${source} is at risk: ${wayBack.fault}` : null;
  if (silentSeconds > silentSecondsMax)
    return `no command has worked on the move from ${source} for ${spanText(1000 * silentSeconds)}, in the phase "${phase}"`;
  return phase === 'following' && lagSeconds === null ? `the import cannot reach ${source}` : null;
}
