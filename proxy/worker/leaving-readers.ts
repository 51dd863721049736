import type { Binding } from './binding.ts';
import { ReadOnlyServers } from './read-only-servers.ts';
import type { FromWorker } from './worker-messages.ts';

/** The parts of a session that `LeavingReaders` uses. */
export interface LeavingReader {
  readonly binding: Binding | null;
  end(cause: 'moved'): void;
}

/**
 * Takes a worker's read-only sessions off the local server before its promotion. A session that
 * moves keeps its connection for a while, but only the proxy's own statements are sent on it.
 */
export class LeavingReaders {
  readonly servers: ReadOnlyServers = new ReadOnlyServers(() => this.settled());
  readonly #post: (message: FromWorker) => void;
  #stage: 'none' | 'moving' | 'ending' = 'none';
  /** The sessions whose commands may still reach the server. */
  #attached: LeavingReader[] = [];
  #detached: PromiseWithResolvers<void> | null = null;

  constructor(post: (message: FromWorker) => void) {
    this.#post = post;
  }

  /** While they are `moving`, sessions may finish their statement or transaction. */
  get stage(): 'none' | 'moving' | 'ending' {
    return this.#stage;
  }

  /** Settles when no session can take another lock; null if that is so now. */
  get detached(): Promise<void> | null {
    return this.#detached?.promise ?? null;
  }

  move(sessions: Iterable<LeavingReader>): void {
    this.#stage = 'moving';
    this.#attached = [...sessions].filter(isAttached);
    this.#detached ??= Promise.withResolvers<void>();
    this.#askToLeave();
  }

  end(): void {
    if (this.#stage === 'none') return;
    this.#stage = 'ending';
    this.#askToLeave();
    this.sweep();
  }

  /** Has the statements of ended sessions killed. */
  sweep(): void {
    const connectionIds = this.#stage === 'none' ? [] : this.servers.connectionIds();
    if (connectionIds.length > 0) this.#post({ kind: 'lingering', connectionIds });
  }

  /** A session may have left, or the server has closed a connection. */
  settled(): void {
    if (this.#stage === 'none') return;
    this.#attached.length = this.#attached.findLastIndex(isAttached) + 1;
    if (this.#attached.length > 0) return;
    this.#detached?.resolve();
    this.#detached = null;
    if (!this.servers.isEmpty) return;
    this.#stage = 'none';
    this.#post({ kind: 'read-only-ended' });
  }

  #askToLeave(): void {
    for (const session of this.#attached.filter(isAttached)) session.end('moved');
    this.settled();
  }
}

function isAttached({ binding }: LeavingReader): boolean {
  return binding?.permission?.kind === 'read-only';
}
