import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { Script } from '../own-statements.ts';
import { answerOf, statusOffset } from './script-steps.ts';
import type { Statement } from './statement.ts';

// Under `skip_name_resolve`, MySQL warns that a grant to `localhost` will not work until the server
// is restarted. Through the proxy, it works.

/** Whether the statement names an account at `localhost`, and no other host name. */
export function namesOnlyLocalhost(statement: Statement): boolean {
  const hosts = statement.tokens.flatMap((_, at) =>
    statement.mark(at - 1) === '@' ? statement.name(at) : [],
  );
  const names = hosts.filter((host) => /[a-z]/i.test(host));
  return names.length > 0 && names.every((host) => host.toLowerCase() === 'localhost');
}

/** Runs a script, or the client's statement, and clears that warning if it is the only kind. */
export function* withoutHostWarning(script: Script | null): Script {
  const answer = yield* answerOf(script);
  if (answer.error !== null) return answer;
  const { rows } = yield 'SHOW WARNINGS LIMIT 1024';
  if (
    rows.length === 0 ||
    rows.some(([, code]) => code !== String(ErrorNumber.warnHostnameWontWork))
  )
    return answer;
  yield 'DO 0';
  const bytes = new Uint8Array(answer.bytes);
  bytes.set([0, 0], statusOffset(bytes) + 2);
  return { ...answer, bytes };
}
