import { bytesEqual, fromLatin1, latin1, utf8 } from '../../base/bytes.ts';
import { sha1 } from '../../base/sha1.ts';
import { sha256 } from '../../base/sha256.ts';
import type { Account } from '../../mysql-bridge/formats/protocol/account-hosts.ts';
import {
  cachingSha2Password,
  isFastAuthProof,
  passwordDigest,
} from '../../mysql-bridge/formats/protocol/auth/caching-sha2-password.ts';
import type { UserLookup } from '../account-lookups.ts';
import {
  type Caller,
  type ChosenAccount,
  mayKeep,
  ownAccounts,
} from '../core/login/login-route.ts';
import type { LoginReport, LoginVerifier } from '../core/login/login-script.ts';
import {
  type LoginSecret,
  type MoveSecret,
  PasswordCapture,
} from '../core/login/password-capture.ts';
import type { PasswordKey } from '../core/login/server-login.ts';
import { accessDeniedText, encodeClientError } from '../mysql-errors.ts';
import type { LoginMemory } from './login-memory.ts';
import { passwordKeyOf } from './password-key.ts';
import type { SessionHost } from './session-host.ts';
import { isValidSecret } from './valid-secrets.ts';

export type LoginHost = Pick<
  SessionHost,
  'gate' | 'limits' | 'log' | 'logins' | 'main' | 'nowMs' | 'passwordOf'
>;

export interface LocalCaller extends Caller {
  readonly hasTls: boolean;
}

/** How a login reaches the server. */
export interface LoginWay {
  readonly lookup: UserLookup;
  readonly sourceHost: string;
  /** Null for a change of user. */
  readonly memory: LoginMemory | null;
}

/** One login or change of user at the local server: its account, and its password. */
export class LocalLogin implements LoginVerifier {
  readonly key: PasswordKey | null;
  /** Null if the user has no account for this client. */
  readonly password: PasswordCapture | null;
  readonly #caller: Caller;
  readonly #way: LoginWay;
  readonly #expected: Account | undefined;
  readonly #host: LoginHost;
  #hasNewPassword = false;

  constructor(caller: LocalCaller, way: LoginWay, host: LoginHost) {
    const { lookup } = way;
    const [account] = ownAccounts(lookup.accounts, caller);
    const ofFile = host.passwordOf(caller.user);
    const known = ofFile === null ? lookup.passwords : [utf8(ofFile), ...lookup.passwords];
    this.#caller = caller;
    this.#way = way;
    this.#expected = account;
    this.#host = host;
    this.key = lookup.passwordKey === null ? null : passwordKeyOf(lookup.passwordKey);
    this.password = account
      ? new PasswordCapture({ account, known, hasTls: caller.hasTls, sha1, sha256 })
      : null;
  }

  /** The server has admitted the client. */
  accepted(): void {
    const password = this.password?.accepted(this.key) ?? null;
    const { user } = this.#caller;
    if (password === null) return;
    void this.#host.main.ask('rememberPassword', { user, password });
    this.#hasNewPassword = !this.#way.lookup.passwords.some((one) => bytesEqual(one, password));
  }

  /** The server has refused the client. */
  refused(): void {
    this.#way.memory?.forget();
  }

  recall(): LoginReport | null {
    return this.#way.memory?.answer ?? null;
  }

  verify(answer: LoginReport): string | null {
    const { lookup, memory, sourceHost } = this.#way;
    const user = this.#userOf(answer.chosen);
    // The next lookup will have the password, which spares clients with TLS from sending it whole.
    if (user === null || this.#hasNewPassword) memory?.forget();
    else memory?.remember({ answer, lookup, sourceHost });
    return user;
  }

  #userOf(chosen: ChosenAccount | null): string | null {
    const { address, user } = this.#caller;
    // Without the server's answer, only a name that is the same in all character sets is certain.
    if (chosen === null) return /^[\w.@-]+$/.test(user) ? (this.#expected?.user ?? null) : null;
    if (mayKeep(chosen, this.#way.lookup.accounts, this.#caller)) return chosen.user;
    const reason = `MySQL chose '${chosen.user}'@'${chosen.host}', which is not for this name and address`;
    this.#host.log('login-refused', { user, address, reason });
    return null;
  }

  refusal(sequence: number): Uint8Array {
    const detail = accessDeniedText(this.#caller.user, this.#caller.address);
    return encodeClientError({ code: 'PROXY_ACCESS_DENIED', sequence, detail });
  }

  /**
   * Whether the login proves the password of a file that SQL has overtaken, and its failure would
   * count towards a lock. Nodes log in with such a password themselves, as for an initial copy.
   */
  async risksLock(proof: Uint8Array, nonce: Uint8Array): Promise<boolean> {
    const account = this.#expected;
    const secret = this.#secretOfFile;
    if (secret === null || !account?.countsFailures) return false;
    if (account.plugin !== cachingSha2Password) return false;
    const digest = passwordDigest(latin1(secret.password), sha256);
    if (!isFastAuthProof({ proof, nonce, digest, sha256 })) return false;
    return !(await isValidSecret(secret, account));
  }

  async secretForMove(): Promise<MoveSecret> {
    const lookup = await this.#host.main.ask('lookUpUser', {
      user: this.#caller.user,
      hasTls: false,
    });
    const [account] = ownAccounts(lookup?.accounts ?? [], this.#caller);
    if (lookup === null || account === undefined)
      return this.#expected?.countsFailures ? 'no-login' : null;
    const own = this.password?.secret(lookup.passwords) ?? null;
    const ofFile = this.#secretOfFile;
    if (account.countsFailures) {
      for (const secret of [own, ofFile])
        if (secret !== null && (await isValidSecret(secret, account))) return secret;
      return 'no-login';
    }
    // A former password may still hold, but a password file is newer.
    const isChanged = account.storedPassword !== this.#expected?.storedPassword;
    return isChanged && ofFile !== null ? null : own;
  }

  get #secretOfFile(): LoginSecret | null {
    const password = this.#host.passwordOf(this.#caller.user);
    return password === null ? null : { password: fromLatin1(utf8(password)) };
  }
}
