import { EventEmitter, once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { after, type Clock } from '../../../base/clock.ts';
import {
  type AccountRights,
  type ConsumerIdentity,
  type ConsumerRefusal,
  type OpenAccess,
  unconfirmed,
  unconfirmedMsMax,
} from '../../../mysql-bridge/consumers/consumer-access.ts';
import type { ConsumerLogin } from '../../../mysql-bridge/consumers/consumer-list.ts';
import type { LimitedReader } from '../change-stream.ts';
import { ChangesError } from '../errors.ts';
import { TableChoice } from '../table-choice.ts';
import { errorOfRefusal } from './callers.ts';

export interface StreamAccessOptions {
  readonly login: ConsumerLogin;
  /** The tables that were asked for; null for a stream without rows. */
  readonly tables: readonly string[] | null;
  readonly end: (error: ChangesError) => void;
  readonly clock: Clock;
}

/**
 * Ends one stream when its account may no longer read the same tables. A stream that went on with
 * other tables would leave its consumer with a wrong copy, and would not say so.
 */
export class StreamAccess implements Disposable {
  readonly #options: StreamAccessOptions;
  readonly #confirmations = new EventEmitter();
  #access: OpenAccess | null = null;
  #stopTimer: () => void = () => undefined;

  /** Throws CHANGES_ACCESS_DENIED if a named table may not be read, or CHANGES_BAD_REQUEST. */
  constructor(options: StreamAccessOptions) {
    const { login } = options;
    this.#options = options;
    if (login.kind === 'file') return;
    const forbidden = this.#choiceOf(login.access).firstForbidden();
    if (forbidden !== undefined) {
      const message = `the account may not read ${forbidden}: it needs SELECT on the whole table, and privileges on columns are not enough`;
      throw new ChangesError('CHANGES_ACCESS_DENIED', message);
    }
    this.confirm(login.access);
  }

  confirm(access: OpenAccess): void {
    const { clock, tables } = this.#options;
    const before = this.#access ?? access;
    this.#access = access;
    // This process keeps running if its node hangs, and would then miss that the account is locked.
    this.#stopTimer();
    this.#stopTimer = after(clock, unconfirmedMsMax, () => this.end(unconfirmed));
    if (tables !== null && !isDeepStrictEqual(before.scope, access.scope))
      this.#compare(this.#choiceOf(before), this.#choiceOf(access));
    this.#confirmations.emit('access', access);
  }

  /** Undefined for an account that may read everything. `signal` aborts when the stream ends. */
  reader(signal: AbortSignal): LimitedReader | undefined {
    const { login } = this.#options;
    if (login.kind === 'file') return undefined;
    return {
      rights: rightsOf(login.access, login.identity),
      confirm: async () => {
        // The first answer may be to a question from before this call.
        await once(this.#confirmations, 'access', { signal });
        const [access] = await once(this.#confirmations, 'access', { signal });
        return rightsOf(access, login.identity);
      },
    };
  }

  end(refusal: ConsumerRefusal): void {
    this.#options.end(errorOfRefusal(refusal));
  }

  [Symbol.dispose](): void {
    this.#stopTimer();
  }

  #compare(before: TableChoice, now: TableChoice): void {
    if (!now.includes(before)) {
      const reason = 'the account has lost SELECT on a table of this stream';
      this.end({ kind: 'no-privilege', reason });
    } else if (!before.includes(now)) {
      const reason = 'the account may now read more tables; call again with the last cursor';
      this.end({ kind: 'try-again', reason });
    }
  }

  #choiceOf({ isLowerCase, scope }: OpenAccess): TableChoice {
    return new TableChoice(this.#options.tables ?? [], isLowerCase, scope);
  }
}

/** If the primary does not name the rights, they count as the account's own. */
function rightsOf({ rights }: OpenAccess, { user, host }: ConsumerIdentity): AccountRights {
  return (
    rights ?? {
      account: { user, host },
      rights: [[user, host, 'select', '', '']],
      mandatory: { roles: [], sinceMs: 0 },
    }
  );
}
