import { cutText } from '../../../base/cut-text.ts';
import type { RepairStatus } from '../../consistency/repair/core/repair-types.ts';
import { messageWithoutValues, statementWithoutValues } from '../../formats/sql/without-values.ts';
import { classifyApplierError, diskSpace, isCuredByCopy } from './core/applier-errors.ts';
import type { ReplicationStop } from './core/applier-policy.ts';

/** Enough of a statement to recognize it. */
const statementCharactersMax = 160;
const errorCharactersMax = 400;

type Repair = Pick<RepairStatus, 'cause' | 'state' | 'waitsFor'>;

/** Describes the failed transaction, the error and the remedy, for `status` and the node's log. */
export function replicationStopText(stop: ReplicationStop, repair: Repair): string {
  const { gtid, number, error, statement } = stop;
  const head = shortened(statementWithoutValues(statement), statementCharactersMax);
  const what = head === '' ? gtid : `${gtid} (${head})`;
  const why = `error ${number}: ${shortened(messageWithoutValues(error), errorCharactersMax)}`;
  const remedy =
    repair.cause === 'overruled' ? reseedText(repair.waitsFor) : remedyText(stop, repair);
  const text = `cannot apply ${what}: ${why}. ${remedy}`;
  const isRefused = stop.kind === 'data' || stop.kind === 'server';
  return isRefused
    ? `${text}. \`binraft replay\` shows the transaction, and can replace or skip it`
    : text;
}

/** `waitsFor` says what still delays the rebuild after the copy of the primary has arrived. */
export function reseedText(waitsFor: string | null): string {
  const text = 'It is being reseeded from a copy of the primary';
  return waitsFor === null ? text : `${text}, and waits: ${waitsFor}`;
}

const keeps = 'Its data is kept and can be read';
const reseedCommand = '`binraft repair --keep PRIMARY` gives it a copy of the primary instead';

function remedyText(stop: ReplicationStop, repair: Repair): string {
  const errorKind = classifyApplierError(stop);
  if (errorKind.kind === 'passing') return shortageText(stop, errorKind.lacks);
  if (stop.kind === 'relay-log')
    return 'Its relay log is damaged: it is restarted, and receives the log again';
  if (stop.kind === 'data') return rebuildText(stop, repair);
  return isCuredByCopy(stop)
    ? `${keeps}. The primary or the session had a setting that this server lacks: set it under mysql.options, or ${reseedCommand}`
    : `${keeps}. The primary has a plug-in, component or setting that this server lacks: give it the same. It tries again every minute`;
}

function shortageText({ kind }: ReplicationStop, lacks: string): string {
  const advice =
    lacks === diskSpace
      ? 'The disk is full: free some space, and it tries again'
      : `It waits for ${lacks}, and keeps retrying`;
  if (kind === 'passing') return advice;
  return `It is stuck, because its retries meet the same error. ${keeps}. ${advice}. If you cannot remove the cause, ${reseedCommand}`;
}

function rebuildText({ isReplayed }: ReplicationStop, { state, waitsFor }: Repair): string {
  if (state === 'given-up')
    return `${keeps}. It is not rebuilt: ${waitsFor}. See docs/operating/replication-stopped.md`;
  if (isReplayed)
    return `${keeps}. It was rebuilt from the log and stopped here again: it is reseeded as soon as a primary with the same versions of binraft and MySQL is there, see docs/operating/replication-stopped.md`;
  return waitsFor === null
    ? 'It tries again, and is rebuilt from the log if that does not help'
    : `${keeps}. It is to be rebuilt, and waits: ${waitsFor}`;
}

/** Collapses the text to one line, and truncates it. */
function shortened(text: string, charactersMax: number): string {
  const line = text.replaceAll(/\s+/g, ' ').trim();
  return line.length <= charactersMax ? line : `${cutText(line, charactersMax - 1)}…`;
}
