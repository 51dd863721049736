import { splitAccount } from '../../../base/account-name.ts';
import { fromUtf8, latin1 } from '../../../base/bytes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { killRole } from '../../../mysql-bridge/formats/protocol/kill-role.ts';
import { activateRole } from '../guard/script-steps.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';
import type { StateChange } from '../wire/state-report.ts';
import type { ChosenAccount } from './login-route.ts';
import { passing, readingColumns, type SessionFacts, variablesIn } from './session-facts.ts';

/** What the server says about a session that has just logged in. */
export interface LoginReport {
  /** Null if the session cannot run a statement yet. */
  readonly chosen: ChosenAccount | null;
  readonly variables: readonly StateChange[];
  /** No `init_connect` has run, which could give the next session other variables. */
  readonly isRepeatable: boolean;
}

/** Decides whether a client that the local server has admitted may stay. */
export interface LoginVerifier {
  /** The answer to an earlier login, if the server is certain to give it again. */
  recall(): LoginReport | null;
  /** Returns the user of the account, or null to refuse. */
  verify(answer: LoginReport): string | null;
  /** The wire packet that refuses the login. */
  refusal(sequence: number): Uint8Array;
}

export interface LoginScriptContext {
  /** Its `user` is replaced with that of the account which the server has chosen. */
  readonly login: { user: string };
  readonly verifier: LoginVerifier | null;
  /** Whether the proxy lets this user in now. */
  readonly admits: (user: string) => boolean;
  readonly administrator: string | undefined;
  readonly learn: (facts: SessionFacts) => void;
}

/** The password has expired, or the account has used up its MAX_QUERIES_PER_HOUR. */
const restrictions: readonly number[] = [
  ErrorNumber.mustChangePassword,
  ErrorNumber.userLimitReached,
];

const question = `SELECT CAST(CURRENT_USER() AS BINARY), CAST(USER() AS BINARY), ${readingColumns},
  CAST(LENGTH(@@init_connect) AS BINARY) LIMIT 1`;

/** Runs between the server's OK to a login, which is `loginEnd`, and the answer to the client. */
export function* loginScript(loginEnd: Uint8Array, context: LoginScriptContext): Script {
  const { administrator, admits, learn, verifier, login } = context;
  const sequence = loginEnd[3] ?? 0;
  if (verifier !== null) {
    let answer = verifier.recall();
    if (answer === null) {
      const asked = yield question;
      if (asked.error !== null && !restrictions.includes(asked.error))
        return passing(asked.bytes.with(3, sequence));
      answer = answerIn(asked);
    }
    const user = verifier.verify(answer);
    if (user === null || !admits(user)) return passing(verifier.refusal(sequence));
    login.user = user;
    learn({ accountHost: answer.chosen?.host, variables: answer.variables });
  }
  if (login.user === administrator) yield* activateRole(killRole);
  return passing(loginEnd);
}

function answerIn({ rows: [row = []] }: OwnAnswer): LoginReport {
  const chosen = chosenIn(row.slice(0, 2));
  return { chosen, variables: variablesIn(row.slice(2)), isRepeatable: row.at(-1) === '0' };
}

function chosenIn(values: readonly string[]): ChosenAccount | null {
  const [account, named] = values.map((value) => splitAccount(fromUtf8(latin1(value))));
  if (account === undefined || named === undefined) return null;
  // CURRENT_USER() drops the last byte of the longest possible name.
  const isCut = account.user === `${named.user.slice(0, -1)}\ufffd`;
  return { user: isCut ? named.user : account.user, host: account.host, loginName: named.user };
}
