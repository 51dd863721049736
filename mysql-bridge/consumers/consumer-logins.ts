import { splitAccount } from '../../base/account-name.ts';
import { after, type Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import type { Logger } from '../../base/logger.ts';
import { expiredPasswordErrors, lockedAccountErrors } from '../formats/protocol/error-classes.ts';
import { MySqlConnectionError } from '../server/client/errors.ts';
import { MySqlConnection, type MySqlEndpoint } from '../server/client/mysql-connection.ts';
import type { InternalAccount } from '../server/mysql-server.ts';
import {
  type ConsumerAccess,
  type ConsumerCaller,
  type ConsumerIdentity,
  type ConsumerPort,
  type ConsumerRefusal,
  type ConsumerVerdict,
  classifyAccess,
} from './consumer-access.ts';
import type { ConsumerLogin } from './consumer-list.ts';

export interface ConsumerLoginsOptions {
  /** Leads to the primary, which sees the caller's address and TLS. Throws if none is known. */
  readonly primaryFor: (caller: ConsumerCaller, purpose: 'check' | 'relay') => MySqlEndpoint;
  /** Asks the primary. */
  readonly readAccess: (identity: ConsumerIdentity) => Promise<ConsumerAccess>;
  /** Asks the primary whether the password of a file is still valid. Never rejects. */
  readonly isFileValid: (account: InternalAccount) => Promise<boolean>;
  /** These users are always refused, whatever their host. */
  readonly reservedUsers: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
}

const loginsMax = 64;
/** A login waits this long for a primary, and then for each of its answers. */
const waitMs = scaledDeadline(4000);
const retryMs = 500;
/** The server's RSA key cannot encrypt a longer password, and no name is as long. */
const textBytesMax = 213;

/** HEX and LIMIT keep the answer independent of the session's settings. */
const identitySql = `SELECT 0, HEX(CURRENT_USER())
  UNION ALL SELECT 1, HEX(CONCAT(ROLE_NAME, '@', ROLE_HOST)) FROM information_schema.ENABLED_ROLES
  ORDER BY 1, 2 LIMIT 1000`;

/** Checks the password of a MySQL account by logging in with it at the primary. */
export class ConsumerLogins {
  readonly primaryFor: ConsumerLoginsOptions['primaryFor'];
  readonly #options: ConsumerLoginsOptions;
  #running = 0;

  constructor(options: ConsumerLoginsOptions) {
    this.#options = options;
    this.primaryFor = options.primaryFor;
  }

  /** Never rejects. */
  async check(caller: ConsumerCaller, port: ConsumerPort): Promise<ConsumerVerdict> {
    const { clock, logger } = this.#options;
    const { user, password, origin } = caller;
    if (!(isSendable(user) && isSendable(password))) return wrongPassword;
    if (this.#running >= loginsMax)
      return { kind: 'try-again', reason: `this node is already checking ${loginsMax} logins` };
    this.#running += 1;
    const deadlineMs = clock.monotonicMs() + waitMs;
    let verdict = await this.#attempt(caller, port).catch(refusalOf);
    while (verdict.kind === 'try-again' && clock.monotonicMs() + retryMs < deadlineMs) {
      await clock.delay(retryMs);
      verdict = await this.#attempt(caller, port).catch(refusalOf);
    }
    this.#running -= 1;
    if (verdict.kind !== 'admitted')
      logger.warn('consumer-refused', { user, address: origin.address, reason: verdict.reason });
    return verdict;
  }

  /** For a caller who has shown the password of a file. It also works without a primary. */
  async checkFile({ user, password }: InternalAccount): Promise<ConsumerLogin | ConsumerRefusal> {
    const isValid = await this.#options.isFileValid({ user, password });
    return isValid ? { kind: 'file', user, password } : wrongPassword;
  }

  async #attempt(caller: ConsumerCaller, port: ConsumerPort): Promise<ConsumerVerdict> {
    const { readAccess, reservedUsers } = this.#options;
    const identity = await this.#identify(caller);
    if (reservedUsers.includes(identity.user)) return wrongPassword;
    return classifyAccess({ port, identity }, await readAccess(identity));
  }

  async #identify(caller: ConsumerCaller): Promise<ConsumerIdentity> {
    const { clock } = this.#options;
    await using connection = await MySqlConnection.open({
      endpoint: this.primaryFor(caller, 'check'),
      account: caller,
      loginTimeoutMs: waitMs,
      clock,
    });
    const stopTimer = after(clock, waitMs, () => void connection.close());
    const answer = await connection.query(identitySql).finally(stopTimer);
    const [account, ...roles] = (answer.kind === 'rows' ? answer.rows : []).map(([, hex]) =>
      splitAccount(Buffer.from(hex ?? '', 'hex').toString()),
    );
    if (account === undefined) throw new Error('the server has not named the account');
    return { ...account, roles };
  }
}

/** Like MySQL's error, this does not reveal whether the account exists. */
export const wrongPassword: ConsumerRefusal = {
  kind: 'wrong-password',
  reason: "the user or the password is wrong, or the account's host or REQUIRE clause does not fit",
};

function isSendable(text: string): boolean {
  return !text.includes('\0') && Buffer.byteLength(text) <= textBytesMax;
}

function refusalOf(thrown: unknown): ConsumerRefusal {
  endOnAssertion(thrown);
  if (thrown instanceof MySqlConnectionError) {
    const { code } = thrown;
    const number = thrown.serverErrorNumber ?? 0;
    if (lockedAccountErrors.includes(number))
      return { kind: 'closed-account', reason: 'the account is locked' };
    if (expiredPasswordErrors.includes(number))
      return { kind: 'closed-account', reason: 'the password of the account has expired' };
    if (code === 'MYSQL_ACCESS_DENIED' || code === 'MYSQL_AUTH_UNSUPPORTED') return wrongPassword;
  }
  return {
    kind: 'try-again',
    reason: `the primary cannot check the account: ${messageOf(thrown)}`,
  };
}
