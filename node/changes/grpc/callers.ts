import { hash, timingSafeEqual } from 'node:crypto';
import type { Metadata } from '@grpc/grpc-js';
import type { Clock } from '../../../base/clock.ts';
import { codeOf } from '../../../base/errors.ts';
import { addressText } from '../../../base/host.ts';
import type {
  ConsumerCaller,
  ConsumerRefusal,
} from '../../../mysql-bridge/consumers/consumer-access.ts';
import type {
  ConsumerLogin,
  ConsumerSession,
} from '../../../mysql-bridge/consumers/consumer-list.ts';
import { wrongPassword } from '../../../mysql-bridge/consumers/consumer-logins.ts';
import type { InternalAccount } from '../../../mysql-bridge/server/mysql-server.ts';
import { WrongTries } from '../../admin/wrong-tries.ts';
import { ChangesError } from '../errors.ts';
import type { GrpcConnections } from './grpc-connections.ts';
import type { NodeLink } from './node-link.ts';
import type { LoginVerdict } from './service-messages.ts';

export interface IncomingCall {
  readonly metadata: Metadata;
  getPeer(): string;
}

type FileAccounts = Readonly<Record<'binlog' | 'administrator', InternalAccount | null>>;

export type AdmittedCall = Pick<ConsumerSession, 'client' | 'login'>;

const howToLogIn = 'send the metadata "authorization: Basic BASE64(user:password)"';

/** Checks the passwords of calls. An address that guesses has to wait, as at the admin port. */
export class Callers {
  readonly #wrongTries: WrongTries;
  readonly #node: NodeLink;
  readonly #connections: GrpcConnections;

  constructor(node: NodeLink, connections: GrpcConnections, clock: Clock) {
    this.#wrongTries = new WrongTries(clock);
    this.#node = node;
    this.#connections = connections;
  }

  /** The primary checks every user that is not in `known`. Rejects with a ChangesError. */
  async admit(call: IncomingCall, known: FileAccounts): Promise<AdmittedCall> {
    const peer = call.getPeer();
    const caller = { ...credentialsOf(call), ...this.#connections.factsOf(peer) };
    const client = addressText(caller.origin.address, caller.origin.port);
    const report = { kind: 'login', account: caller.user, client } as const;
    // Each call has a password, but the audit log counts a connection as one login.
    try {
      const login = await this.#check(caller, known);
      this.#connections.loggedIn(peer);
      if (this.#connections.isNewResult(peer, `ok ${caller.user}`)) {
        const accountHost = login.kind === 'admitted' ? login.identity.host : undefined;
        const admitted = { ...report, accountHost, result: { outcome: 'ok' } } as const;
        this.#node.send(admitted);
        this.#connections.atEnd(peer, () => this.#node.send({ ...admitted, kind: 'logout' }));
      }
      return { login, client };
    } catch (thrown) {
      const error = codeOf(thrown);
      if (error === 'CHANGES_ACCESS_DENIED' || this.#connections.isNewResult(peer, `${error}`))
        this.#node.send({ ...report, result: { outcome: 'failed', error } });
      throw thrown;
    }
  }

  async #check(caller: ConsumerCaller, known: FileAccounts): Promise<ConsumerLogin> {
    const { address } = caller.origin;
    const waitMs = this.#wrongTries.waitMs(address);
    if (waitMs > 0) {
      const message = `too many wrong passwords came from this address: wait ${Math.ceil(waitMs / 1000)} s`;
      throw new ChangesError('CHANGES_TOO_MANY', message);
    }
    const login = await this.#verdictOn(caller, known);
    if (login.kind === 'wrong-password') {
      this.#wrongTries.add(address);
      this.#node.send({ kind: 'wrong-password', address });
    }
    if (login.kind !== 'file' && login.kind !== 'admitted') throw errorOfRefusal(login);
    return login;
  }

  async #verdictOn(caller: ConsumerCaller, known: FileAccounts): Promise<LoginVerdict> {
    const { binlog, administrator } = known;
    if (caller.user === binlog?.user) return compare(caller, binlog);
    if (caller.user !== administrator?.user) return await this.#node.checkLogin(caller, false);
    const login = compare(caller, administrator);
    // SQL may have replaced the password a moment ago.
    return login.kind === 'file' ? await this.#node.checkLogin(caller, true) : login;
  }
}

export function errorOfRefusal({ kind, reason }: ConsumerRefusal): ChangesError {
  return new ChangesError(
    kind === 'try-again' ? 'CHANGES_UNAVAILABLE' : 'CHANGES_ACCESS_DENIED',
    reason,
  );
}

function credentialsOf({ metadata }: IncomingCall): InternalAccount {
  const [header = ''] = metadata.get('authorization');
  const [, encoded = ''] = /^basic +([\w+/=-]+)$/i.exec(String(header)) ?? [];
  const text = Buffer.from(encoded, 'base64').toString();
  const colon = text.indexOf(':');
  if (colon === -1)
    throw new ChangesError('CHANGES_ACCESS_DENIED', `this call needs a password: ${howToLogIn}`);
  return { user: text.slice(0, colon), password: text.slice(colon + 1) };
}

function compare(caller: ConsumerCaller, { user, password }: InternalAccount): LoginVerdict {
  const shown = hash('sha256', caller.password, 'buffer');
  const isRight = timingSafeEqual(shown, hash('sha256', password, 'buffer'));
  return isRight ? { kind: 'file', user, password } : wrongPassword;
}
