import { fromLatin1 } from '../../../base/bytes.ts';
import { missingPrivilegeErrors } from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { ClientErrorCode } from '../client-error.ts';
import type { AuditEnding } from './audit-event.ts';

// The outcome that a record names is the one that the client was given.

export const okEnding: AuditEnding = { outcome: 'ok' };
export const unknownEnding: AuditEnding = { outcome: 'unknown' };
export const syntaxError = String(ErrorNumber.parseError);

/** These can follow a commit. */
const doubtfulErrors: readonly number[] = [
  ErrorNumber.serverShutdown,
  ErrorNumber.binlogLoggingImpossible,
];
/** The account lacks a privilege, or may not use that of a definer. */
const denials: readonly number[] = [
  ...missingPrivilegeErrors,
  ErrorNumber.accessDenied,
  ErrorNumber.killDenied,
  ErrorNumber.viewNoExplain,
  ErrorNumber.viewInvalid,
  ErrorNumber.accessDeniedNoPassword,
  ErrorNumber.roleNotGranted,
  ErrorNumber.schemaAccessRestricted,
];
/** The parser raises these at a name, so a mistake in the quotes after it goes unnoticed. */
const parserErrors: readonly number[] = [
  ErrorNumber.noDatabase,
  ErrorNumber.identifierTooLong,
  ErrorNumber.invalidCharacterString,
  ErrorNumber.stringTooLong,
  ErrorNumber.wrongValue,
];
/** With these errors a session or a statement is ended. The proxy's other errors are refusals. */
const interruption =
  /^PROXY_(?:TRANSACTION_ROL|NOT_EXECUTED|SESSION_MOVED|SESSION_LOST|READER_ENDED|STATEMENT_FILLS|SHUTTING_DOWN|IDLE_TIMEOUT|LOGIN_TIMEOUT)/;
const doubt = /^PROXY_(?:OUTCOME_U|SESSION_F|NOT_CONFI|NOT_REPLICATED_)/;

export function isDenial({ error }: AuditEnding): boolean {
  return denials.includes(Number(error));
}

export function endsParsing({ error }: AuditEnding): boolean {
  return parserErrors.includes(Number(error));
}

/** `code` may be only the start of a code, if the packet that has it arrived in pieces. */
export function endingOfCode(code: ClientErrorCode | (string & {})): AuditEnding {
  if (code === 'PROXY_COMMITTED') return okEnding;
  if (doubt.test(code)) return { outcome: 'unknown', error: code };
  return { outcome: interruption.test(code) ? 'failed' : 'refused', error: code };
}

/** `isOwn`: the statement can choose its error, so a code of the proxy in it proves nothing. */
export function endingOfError(
  err: Uint8Array,
  { isOwn }: { readonly isOwn: boolean },
): AuditEnding {
  const number = (err[1] ?? 0) | ((err[2] ?? 0) << 8);
  const [, code] = /^#.{5}(PROXY_[A-Z_]+)/.exec(fromLatin1(err.subarray(3, 64))) ?? [];
  if (code === undefined)
    return {
      outcome: doubtfulErrors.includes(number) ? 'unknown' : 'failed',
      error: String(number),
    };
  const ending = endingOfCode(code);
  return isOwn && ending.outcome !== 'unknown' ? { outcome: 'failed', error: code } : ending;
}
