import { ByteReader } from '../../../base/bytes.ts';
import {
  ResponseHeader,
  wireHeaderBytes,
} from '../../../mysql-bridge/formats/protocol/constants.ts';
import { type ErrPacket, writeErr } from '../../../mysql-bridge/formats/protocol/err-packet.ts';
import { lockConflicts } from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { type OwnAnswer, payloadsOf, type Script, type ScriptStep } from '../own-statements.ts';
import type { Refusal } from './refusal.ts';

// Parts that several scripts share.

export type ScriptSteps<Result> = Generator<ScriptStep, Result, OwnAnswer>;

/** KILL QUERY, `lock_wait_timeout`, a deadlock: the client's statement would have met them too. */
const interruptions: readonly number[] = [ErrorNumber.queryInterrupted, ...lockConflicts];

export function isInterrupted({ error }: OwnAnswer): boolean {
  return error !== null && interruptions.includes(error);
}

/**
 * Runs a statement, or the client's command for null, without the SQL mode ANSI, under which MySQL
 * prints no table options. The modes that ANSI implies stay set.
 */
export function* withoutAnsiMode(sql: string | null): ScriptSteps<OwnAnswer> {
  const modes = (yield 'SELECT @@sql_mode LIMIT 1').rows[0]?.[0]?.split(',') ?? [];
  if (!modes.includes('ANSI')) return yield sql;
  const others = modes.filter((mode) => mode !== 'ANSI');
  return yield* withSettings({ sql_mode: `'${others.join()}'` }, sql);
}

/** Runs a statement or a script while session variables have the values of these expressions. */
export function* withSettings(
  settings: Readonly<Record<string, string>>,
  work: Script | string | null,
): ScriptSteps<OwnAnswer> {
  const names = Object.keys(settings);
  const assigning = (values: readonly string[]): string =>
    `SET ${names.map((name, at) => `${name} = ${values[at]}`).join(', ')}`;
  const literals = names.map((name) => `CAST(CONVERT(QUOTE(@@${name}) USING ascii) AS BINARY)`);
  const before = yield `SELECT ${literals.join()} LIMIT 1`;
  const changed = before.error === null ? yield assigning(Object.values(settings)) : before;
  if (changed.error !== null) return changed;
  const answer = typeof work === 'string' ? yield work : yield* answerOf(work);
  const former = (before.rows[0] ?? []).map((value) => value.replace(/^'(\d+)'$/, '$1'));
  return yield* followedBy(answer, assigning(former));
}

/** Runs a statement that tidies up, and keeps the warnings that belong to the answer. */
export function* followedBy(answer: OwnAnswer, sql: string): ScriptSteps<OwnAnswer> {
  const warnings = answer.warnings ?? (yield 'SHOW WARNINGS');
  yield sql;
  return { ...answer, warnings };
}

/** Runs a script, if there is one, with `sql` in place of the client's command. */
export function* withCommand(script: Script | null, sql: string): Script {
  if (script === null) return sql;
  let step = script.next();
  while (!step.done) step = script.next(yield step.value ?? sql);
  return step.value ?? sql;
}

/** Runs a script, if there is one, and its last statement. Returns what the client would get. */
export function* answerOf(script: Script | null): ScriptSteps<OwnAnswer> {
  const last = script && (yield* script);
  return last === null || typeof last === 'string' ? yield last : last;
}

/** Answers the client without sending anything to the server. */
export function* answering(answer: OwnAnswer): Script {
  yield* [];
  return answer;
}

export function refusedAnswer({ code, text }: Refusal): OwnAnswer {
  return errorAnswer({
    number:
      code === 'PROXY_NOT_REPLICATED'
        ? ErrorNumber.notSupportedYet
        : ErrorNumber.specificAccessDenied,
    sqlState: '42000',
    message: `${code}: ${text}`,
  });
}

export function errorAnswer(error: ErrPacket): OwnAnswer {
  return { bytes: encodePacket(writeErr(error), 1), error: error.number, rows: [] };
}

/** MySQL allows 128 characters for the text, which must contain no quote. */
export function warningStatement(text: string, number: number = ErrorNumber.signalWarn): string {
  return `SIGNAL SQLSTATE '01000' SET MYSQL_ERRNO = ${number}, MESSAGE_TEXT = '${text}'`;
}

/** Replaces the warnings of a statement that has succeeded and has done something. */
export function* withWarning(answer: OwnAnswer, text: string, number?: number): Script {
  if (answer.error !== null) return answer;
  const { rows } = answer.warnings ?? (yield 'SHOW WARNINGS LIMIT 1024');
  if (rows.some(([, code]) => code === String(ErrorNumber.tableExists))) return answer;
  if ((yield warningStatement(text, number)).error !== null) return answer;
  const bytes = new Uint8Array(answer.bytes);
  bytes.set([1, 0], statusOffset(bytes) + 2);
  return { ...answer, bytes, warnings: undefined };
}

/** The offset of the two status bytes in an OK packet. The number of warnings follows them. */
export function statusOffset(packet: Uint8Array): number {
  const reader = new ByteReader(packet, wireHeaderBytes + 1);
  reader.lengthEncodedInteger();
  reader.lengthEncodedInteger();
  return reader.offset;
}

/** The offset of the status in the last packet of a response that has not failed. */
export function lastStatusOffset(response: Uint8Array): number {
  const start = response.length - (payloadsOf(response).at(-1)?.length ?? 0) - wireHeaderBytes;
  const isEof = response[start + wireHeaderBytes] === ResponseHeader.eof;
  return start + (isEof ? wireHeaderBytes + 3 : statusOffset(response.subarray(start)));
}

/** The first byte of that status. */
export function lastStatus(response: Uint8Array): number {
  return response[lastStatusOffset(response)] ?? 0;
}

/** Adds a role to the active roles. Returns false if the account does not have it. */
export function* activateRole(role: string): ScriptSteps<boolean> {
  const { rows } = yield `SELECT CURRENT_ROLE() FROM information_schema.applicable_roles
    WHERE role_name = '${role}' LIMIT 1`;
  const active = rows[0]?.[0];
  if (active === undefined) return false;
  return (yield `SET ROLE '${role}'${active === 'NONE' ? '' : `, ${active}`}`).error === null;
}
