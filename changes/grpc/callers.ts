import { hash, timingSafeEqual } from 'node:crypto';
import type { Metadata } from '@grpc/grpc-js';
import { WrongTries } from '../../admin/wrong-tries.ts';
import type { Clock } from '../../base/clock.ts';
import { readAddress } from '../../base/host.ts';
import type { InternalAccount } from '../../mysql-bridge/server/mysql-server.ts';
import { ChangesError } from '../errors.ts';

export interface IncomingCall {
  readonly metadata: Metadata;
  getPeer(): string;
}

/** Checks the passwords of calls. An address that guesses has to wait, as at the admin port. */
export class Callers {
  readonly #wrongTries: WrongTries;
  readonly #onWrong: (address: string) => void;

  constructor(clock: Clock, onWrong: (address: string) => void) {
    this.#wrongTries = new WrongTries(clock);
    this.#onWrong = onWrong;
  }

  /** Returns the caller's account. Throws CHANGES_ACCESS_DENIED or CHANGES_TOO_MANY. */
  admit(call: IncomingCall, accounts: readonly (InternalAccount | null)[]): InternalAccount {
    const [header = ''] = call.metadata.get('authorization');
    const [, encoded] = /^basic +([\w+/=-]+)$/i.exec(String(header)) ?? [];
    if (encoded === undefined) throw denied('this call needs a password');
    const address = readAddress(call.getPeer())?.host ?? '';
    const waitMs = this.#wrongTries.waitMs(address);
    if (waitMs > 0) {
      const message = `too many wrong passwords came from this address: wait ${Math.ceil(waitMs / 1000)} s`;
      throw new ChangesError('CHANGES_TOO_MANY', message);
    }
    const shown = hash('sha256', Buffer.from(encoded, 'base64'), 'buffer');
    const account = accounts.find(
      (one) =>
        one && timingSafeEqual(shown, hash('sha256', `${one.user}:${one.password}`, 'buffer')),
    );
    if (account) return account;
    this.#wrongTries.add(address);
    this.#onWrong(address);
    throw denied('the user or the password is wrong');
  }
}

function denied(reason: string): ChangesError {
  const message = `${reason}: send the metadata "authorization: Basic BASE64(user:password)" for the account binlog or administrator`;
  return new ChangesError('CHANGES_ACCESS_DENIED', message);
}
