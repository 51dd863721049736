import type {
  HeldLocks,
  LockWait,
  SessionEnvironment,
  SessionHoldings,
} from '../mysql-bridge/formats/protocol/holdings.ts';
import type { ServerHoldings } from '../mysql-bridge/server/sessions/session-holdings.ts';
import { holdingsObstacle, lockObstacle, unreported } from './core/move/obstacles.ts';
import type { ListedSession, SessionList } from './proxy-api.ts';

/** The facts that a worker requests once in each switchover, when its sessions are idle. */
export interface Survey {
  readonly environment: SessionEnvironment;
  readonly locks: ReadonlyMap<number, HeldLocks>;
}

interface Batch {
  readonly connectionIds: number[];
  readonly answer: Promise<ReadonlyMap<number, SessionHoldings> | null>;
}

/**
 * Main thread: asks the local server which locks, temporary tables and other resources its sessions
 * hold. No method rejects; null means that the server did not answer.
 */
export class HoldingsService {
  readonly #open: () => Promise<ServerHoldings | null>;
  #server: Promise<ServerHoldings | null> = Promise.resolve(null);
  #environment: Promise<SessionEnvironment | null> | null = null;
  /** The sessions that wait for the query under way, to be asked about together. */
  #nextBatch: Batch | null = null;
  #latestAnswer: Promise<unknown> = Promise.resolve();

  constructor(open?: () => Promise<ServerHoldings | null>) {
    this.#open = async () => (await open?.().catch(() => null)) ?? null;
  }

  /** Called when a switchover begins. Reads as much as possible before clients are paused. */
  prepare(): void {
    this.#server = this.#open();
    this.#environment = this.#ask((server) => server.environment());
  }

  /** Called when a promotion begins, which needs a survey only if a read-only session moves. */
  forgetEnvironment(): void {
    this.#environment = null;
  }

  async survey(): Promise<Survey | null> {
    if (this.#environment === null || (await this.#environment) === null) this.prepare();
    const environment = await this.#environment;
    const locks = await this.#ask((server) => server.locks());
    return environment === null || locks === null ? null : { environment, locks };
  }

  async lockHolders(): Promise<readonly number[]> {
    const locks = (await this.#ask((server) => server.locks())) ?? [];
    return [...locks].flatMap(([connectionId, kind]) => (kind === 'lasting' ? [connectionId] : []));
  }

  /** See `readLockWaits`. There are none if the server does not answer. */
  async lockWaits(blockers: readonly number[]): Promise<readonly LockWait[]> {
    const server = await this.#open();
    return (await server?.lockWaits(blockers).catch(() => null)) ?? [];
  }

  /** The answer comes from a query that begins after this call. */
  async session(connectionId: number): Promise<SessionHoldings | null> {
    this.#nextBatch ??= this.#newBatch();
    this.#nextBatch.connectionIds.push(connectionId);
    return (await this.#nextBatch.answer)?.get(connectionId) ?? null;
  }

  /** Adds the obstacles to a move that only the server knows of. */
  async addObstacles(list: SessionList): Promise<SessionList> {
    const mayMove = ({ endsBecause }: ListedSession): boolean => endsBecause === null;
    const ids = list.sessions.filter(mayMove).map(({ connectionId }) => connectionId);
    if (ids.length === 0) return list;
    const server = await this.#open();
    const locks = await server?.locks().catch(() => null);
    const holdings = await server?.sessions(ids).catch(() => null);
    const open = await server?.connectionIds().catch(() => null);
    const obstacleOf = (session: ListedSession): string | null => {
      const { connectionId, preparedStatements = 0, mayHaveNamedObjects = true } = session;
      // The client has left since the list was made.
      if (open?.has(connectionId) === false) return null;
      const own = holdings?.get(connectionId);
      if (own === undefined || !locks) return unreported;
      if (locks.get(connectionId) === 'lasting') return lockObstacle('lasting');
      return holdingsObstacle(own, { statementsOnServer: preparedStatements, mayHaveNamedObjects });
    };
    const sessions = list.sessions.map((session) =>
      mayMove(session) ? { ...session, endsBecause: obstacleOf(session) } : session,
    );
    return { ...list, sessions };
  }

  #newBatch(): Batch {
    const connectionIds: number[] = [];
    const answer = this.#latestAnswer.then(() => {
      this.#nextBatch = null;
      return this.#ask((server) => server.sessions(connectionIds));
    });
    this.#latestAnswer = answer;
    return { connectionIds, answer };
  }

  async #ask<Answer>(
    question: (server: ServerHoldings) => Promise<Answer>,
  ): Promise<Answer | null> {
    const server = await this.#server;
    return server === null ? null : await question(server).catch(() => null);
  }
}
