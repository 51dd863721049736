import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { ErrorNumber } from '../../mysql-bridge/formats/protocol/error-numbers.ts';
import { MySqlConnectionError } from '../../mysql-bridge/server/client/errors.ts';
import type { MySqlEndpoint } from '../../mysql-bridge/server/client/mysql-connection.ts';
import type { InternalAccount } from '../../mysql-bridge/server/mysql-server.ts';
import { ChangesError } from './errors.ts';

export type NodeEndpoint = Extract<MySqlEndpoint, { readonly kind: 'tcp' }> & {
  /** The account for this binlog port, if it is not the one for all ports. */
  readonly account?: InternalAccount;
};

/** A kind of port on the nodes, and the account to use there. */
export interface NodePorts {
  /** Never empty; the preferred node comes first. It is asked again after all have failed. */
  endpoints(): Promise<readonly NodeEndpoint[]>;
  readonly account: InternalAccount;
}

export interface TurnOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Whether a stream that has begun waits for ever for a node. */
  readonly isPatient: boolean;
  /** Called with the reason when the stream gives up on a node. */
  readonly onLeave?: (address: string, reason: string) => void;
}

const pauseMs = 250;
const patienceMs = scaledDeadline(20_000);
/** A leader that was just replaced may not know the newest cursor, but only for a moment. */
const unknownCursorMs = scaledDeadline(3000);

/** Tries the nodes in turn, and decides when to give up. */
export class NodeTurns {
  readonly #ports: NodePorts;
  readonly #options: TurnOptions;
  #endpoints: readonly NodeEndpoint[] = [];
  #at = -1;
  /** The latest failure of each node, since a node last served. */
  readonly #failures = new Map<string, OperationalError>();
  #failingSinceMs: number | null = null;
  #hasServed = false;

  constructor(ports: NodePorts, options: TurnOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** Repeats `attempt` on one node after another until it succeeds. Rejects as `next` does. */
  async untilDone<Result>(attempt: (endpoint: NodeEndpoint) => Promise<Result>): Promise<Result> {
    for (;;) {
      const endpoint = await this.next();
      try {
        return await attempt(endpoint);
      } catch (thrown) {
        this.failed(thrown);
      }
    }
  }

  /** The node to try now. Rejects with a ChangesError when more tries make no sense. */
  async next(): Promise<NodeEndpoint> {
    const { clock, signal } = this.#options;
    signal.throwIfAborted();
    this.#at += 1;
    if (this.#at >= this.#endpoints.length) {
      if (this.#failingSinceMs !== null) {
        this.#giveUpIfDue(clock.monotonicMs() - this.#failingSinceMs);
        await clock.delay(pauseMs, { signal });
      }
      this.#endpoints = await this.#ports.endpoints();
      this.#at = 0;
    }
    const endpoint = this.#endpoints[this.#at];
    if (endpoint === undefined) throw new ChangesError('CHANGES_UNAVAILABLE', 'no node is known');
    return endpoint;
  }

  served(): void {
    this.#hasServed = true;
    this.#failingSinceMs = null;
    this.#failures.clear();
  }

  /** Records why the current node failed. Throws an error that trying another node cannot fix. */
  failed(thrown: unknown): void {
    const { clock, signal, onLeave } = this.#options;
    signal.throwIfAborted();
    const isFinal = thrown instanceof ChangesError && !thrown.retryable;
    if (isFinal || !(thrown instanceof OperationalError)) throw thrown;
    const failure = refusalOf(thrown) ?? thrown;
    if (failure.code === 'CHANGES_NAME_TAKEN') throw failure;
    const { host = '', port = 0 } = this.#endpoints[this.#at] ?? {};
    const address = addressText(host, port);
    if (this.#failures.get(address)?.message !== failure.message && failure === thrown)
      onLeave?.(address, messageOf(thrown));
    this.#failures.set(address, failure);
    this.#failingSinceMs ??= clock.monotonicMs();
  }

  /** One node's refusal is not final, because another node may have a longer log. */
  #giveUpIfDue(failingMs: number): void {
    const failures = [...this.#failures.values()];
    const refusals = failures.filter((one) => one instanceof ChangesError && !one.retryable);
    const [refusal] = refusals;
    const waitMs = refusal?.code === 'CHANGES_CURSOR_UNKNOWN' ? unknownCursorMs : patienceMs;
    const isUnanimous = refusals.length >= this.#endpoints.length;
    if (refusal !== undefined && (isUnanimous || failingMs >= waitMs)) throw refusal;
    if (failingMs < patienceMs || (this.#hasServed && this.#options.isPatient)) return;
    const reasons = [...this.#failures].map(([address, { message }]) => `${address}: ${message}`);
    throw new ChangesError(
      'CHANGES_UNAVAILABLE',
      `no node serves the stream: ${reasons.join('; ')}`,
    );
  }
}

/** The binlog port has one error number for all fatal errors, so their text tells them apart. */
function refusalOf(error: OperationalError): ChangesError | null {
  if (codeOf(error) === 'MYSQL_ACCESS_DENIED') {
    const message = `${error.message}; use binlog, administrator or an account with REPLICATION SLAVE, and its password`;
    return new ChangesError('CHANGES_ACCESS_DENIED', message, error);
  }
  const number = error instanceof MySqlConnectionError ? error.serverErrorNumber : null;
  if (number !== ErrorNumber.sourceFatalErrorReadingBinlog) return null;
  if (error.message.includes('purged')) {
    const message =
      'the nodes no longer have the changes after this cursor. Discard what the consumer has built, and start with a new initial copy. To have the log kept, give the consumer a name, and raise snapshots.heldLogMiB if it had one';
    return new ChangesError('CHANGES_CURSOR_EXPIRED', message, error);
  }
  if (error.message.includes('has a gap')) {
    const message =
      'the cursor is not a position in the log, because it lacks a transaction and has a later one; give one that the stream has sent, unchanged';
    return new ChangesError('CHANGES_BAD_REQUEST', message, error);
  }
  if (error.message.includes('same server_uuid')) {
    const message = 'another consumer has connected under the same name; give each its own name';
    return new ChangesError('CHANGES_NAME_TAKEN', message, error);
  }
  const message =
    'the cursor has transactions that this cluster does not have: it is from another cluster, or from before a restore. Start with a new initial copy';
  return new ChangesError('CHANGES_CURSOR_UNKNOWN', message, error);
}
