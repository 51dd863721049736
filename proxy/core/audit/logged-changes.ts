import { fromLatin1 } from '../../../base/bytes.ts';
import type { CommittedStatement } from '../../../mysql-bridge/formats/sql/committed-statement.ts';
import { sortMark, tieBreaker } from '../../../mysql-bridge/formats/sql/key-change.ts';
import type { AuditEvent, AuditedEnd } from './audit-event.ts';
import { readStatements } from './command-reader.ts';
import { ellipsis } from './redacted-text.ts';
import { lastNumberOf } from './reported-gtids.ts';

// Compares the events of a command with the statements that its connection has committed meanwhile.
// Each of those gives its GTID to an event, replaces one that is in doubt, or becomes a new one.

// A column that has no alias is named after its expression, values included. So a statement whose
// list of columns no client has written is recorded up to the name of its table.

const name = '(?:(?:`[^`]*`)+|(?:"[^"]*")+|[\\w$\\x80-\\xff]+)';
/** MySQL prints this, in UTF-8, for CREATE TABLE … SELECT, and for LIKE a temporary table. */
const printedTable = new RegExp(
  `^CREATE TABLE (?:IF NOT EXISTS )?${name}(?:\\.${name})?(?= \\(\\n {2}${name} [a-z])`,
);
const printedHeadBytes = 2048;
/** The proxy names all columns of a table when it sorts that table. */
const sortedTable = new RegExp(`^ALTER TABLE .+?(?= ORDER BY | (?:ADD|DROP) COLUMN ${tieBreaker})`);

/** The event for a statement as the Raft log has it. */
export function loggedEvent(statement: CommittedStatement): AuditEvent {
  const { collation, dialect, gtid, schema, text } = statement;
  const event = { kind: 'change', schema, outcome: 'ok', gtid } as const;
  const [printed] = printedTable.exec(fromLatin1(text.subarray(0, printedHeadBytes))) ?? [];
  if (printed !== undefined)
    return { ...event, characterSet: 'utf8mb4', text: `${printed} ${ellipsis}`, isUnread: true };
  const [read] = readStatements(text, { dialect, unknown: [] });
  const whole = read?.texts?.parsed ?? null;
  const isSort =
    whole?.includes(tieBreaker) || fromLatin1(text.subarray(-sortMark.length)) === sortMark;
  const head = isSort ? sortedTable.exec(whole ?? '')?.[0] : undefined;
  const parsed = head ?? whole;
  const isCut = statement.isCut || head !== undefined;
  return {
    ...event,
    characterSet: collation,
    text: isCut && parsed !== null ? `${parsed} ${ellipsis}` : parsed,
    isUnread: isCut || read === undefined || read.isPartial,
  };
}

/** Whether the log can add to these events, or correct them. */
export function needsLog({ events, ran }: AuditedEnd): boolean {
  const isOpen = ({ doubt, kind }: AuditEvent): boolean => doubt !== undefined || kind === 'change';
  return ran === 'several' || (ran === 'one' && events.some(isOpen));
}

/** `logged` has the command's statements in the log. It may lack some unless it `isComplete`. */
export function reconciled(
  { events, ran }: AuditedEnd,
  logged: readonly AuditEvent[],
  { isComplete }: { readonly isComplete: boolean },
): readonly AuditEvent[] {
  const [sole] = events;
  if (ran === 'one' && sole?.kind === 'change' && sole.outcome === 'ok' && !isInDoubt(sole))
    return [withScriptGtid(sole, logged)];
  const claimed = lastNumbersOf(events);
  // A procedure also reports the GTID of an earlier statement whose rows have ended without one.
  const certain = lastNumbersOf(events.filter(({ doubt }) => doubt === undefined));
  const result: AuditEvent[] = [];
  let next = 0;
  for (const event of events) {
    const reported = event.doubt === undefined ? certain : claimed;
    const own = ownStatement(event, logged, { from: next, reported });
    const last = lastNumberOf((own ?? event).gtid);
    for (let one = logged[next]; one && lastNumberOf(one.gtid) < last; one = logged[++next])
      result.push(one);
    result.push(...(own ? merged(event, own) : unmatched(event, isComplete)));
    if (own) next += 1;
  }
  return [...result, ...logged.slice(next)];
}

function lastNumbersOf(events: readonly AuditEvent[]): ReadonlySet<number> {
  return new Set(events.map(({ gtid }) => lastNumberOf(gtid)));
}

function isInDoubt({ doubt, isUnread }: AuditEvent): boolean {
  return doubt !== undefined || isUnread === true;
}

/** The proxy may run several statements for one change. They count as parts of that change. */
function withScriptGtid(event: AuditEvent, logged: readonly AuditEvent[]): AuditEvent {
  const own = logged.findLast((one) => headOf(one) === headOf(event)) ?? logged.at(-1);
  const gtid = event.gtid ?? own?.gtid;
  const addedGtids = logged.flatMap((one) => (one.gtid === gtid ? [] : (one.gtid ?? [])));
  return { ...event, gtid, addedGtids };
}

/** The event's logged statement, if any. `reported` has the GTID numbers of other events. */
function ownStatement(
  event: AuditEvent,
  logged: readonly AuditEvent[],
  { from, reported }: { readonly from: number; readonly reported: ReadonlySet<number> },
): AuditEvent | null {
  if (event.gtid === undefined && event.kind !== 'change' && event.doubt !== 'rows') return null;
  const last = lastNumberOf(event.gtid);
  for (let at = from, one = logged[at]; one !== undefined; one = logged[++at]) {
    const number = lastNumberOf(one.gtid);
    if (event.gtid === undefined ? reported.has(number) : number > last) break;
    if (event.gtid === undefined ? fits(event, one) : number === last) return one;
  }
  return null;
}

/** Without a GTID, only the texts can tell whether a logged statement is that of an event. */
function fits(event: AuditEvent, logged: AuditEvent): boolean {
  if (event.outcome === 'unknown') return plainText(event) === plainText(logged);
  if (event.outcome !== 'ok') return false;
  return event.doubt === 'rows' || headOf(event) === headOf(logged);
}

function merged(event: AuditEvent, logged: AuditEvent): readonly AuditEvent[] {
  if (event.doubt === 'inside') return event.isUnwanted === true ? [logged] : [logged, event];
  if (event.kind !== 'change' || event.outcome !== 'ok') return [logged];
  const showsMore = logged.isUnread && !event.isUnread && headOf(event) === headOf(logged);
  return [isInDoubt(event) && !showsMore ? logged : { ...event, gtid: logged.gtid }];
}

function unmatched(event: AuditEvent, isLogComplete: boolean): readonly AuditEvent[] {
  if (!isLogComplete && mayHideChange(event)) return [{ ...event, kind: 'change', isUnread: true }];
  return event.isUnwanted === true ? [] : [event];
}

/** An OK without a GTID says that the statement has committed nothing. */
function mayHideChange({ doubt, gtid, kind, outcome }: AuditEvent): boolean {
  if (doubt === undefined || kind === 'change') return false;
  return gtid !== undefined || outcome !== 'ok' || doubt === 'rows';
}

/** The first two words. */
function headOf({ text }: AuditEvent): string {
  return (text ?? '').split(' ', 2).join(' ').toLowerCase();
}

/** MySQL logs some statements with other quotes and blanks than they were sent with. */
function plainText({ text }: AuditEvent): string {
  return (text ?? '').replaceAll(/[ `"]/g, '').toLowerCase();
}
