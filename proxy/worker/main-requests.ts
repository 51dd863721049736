import type { Resolution } from '../../base/host-resolver.ts';
import type { NodeQuestion } from '../../mysql-bridge/formats/protocol/definition-question.ts';
import type { SessionHoldings } from '../../mysql-bridge/formats/protocol/holdings.ts';
import type {
  CommitQuestion,
  CommitVerdict,
} from '../../mysql-bridge/replication/ledger/commit-search.ts';
import type { UserLookup } from '../account-lookups.ts';
import type { ProxyClientError } from '../core/client-error.ts';
import type { UnheardSessions } from '../core/lost-sessions.ts';
import type { Survey } from '../holdings-service.ts';

/** The requests that a worker can send to the main thread. */
export interface MainServices {
  /** Resolves once the workers have the user's settings too; null if the server does not answer. */
  lookUpUser(login: {
    readonly user: string;
    readonly hasTls: boolean;
  }): Promise<UserLookup | null>;
  rememberPassword(login: { readonly user: string; readonly password: Uint8Array }): Promise<void>;
  /** See `HoldingsService` for both. */
  survey(nothing: null): Promise<Survey | null>;
  holdings(connectionId: number): Promise<SessionHoldings | null>;
  /** See `LockWaiters`. */
  waitedFor(sessions: UnheardSessions & { readonly worker: number }): Promise<readonly number[]>;
  findCommit(question: CommitQuestion): Promise<CommitVerdict>;
  isCommitted(gtids: string): Promise<boolean>;
  /** Null if the command may be sent. */
  reviewDefinitions(question: NodeQuestion): Promise<ProxyClientError | null>;
  /** Settles when the workers have been sent the settings that the accounts have now. */
  readSettings(nothing: null): Promise<void>;
  killQuery(connectionId: number): Promise<void>;
  /** See `AbandonedStatements`. */
  killAbandoned(connectionId: number): Promise<void>;
  /** The main thread also knows the addresses of nodes that a worker has never called. */
  resolveHost(host: string): Promise<Resolution>;
}

type Service = keyof MainServices;
type ArgumentOf<Name extends Service> = Parameters<MainServices[Name]>[0];
type AnswerOf<Name extends Service> = Awaited<ReturnType<MainServices[Name]>>;

export interface MainRequest {
  readonly kind: 'request';
  readonly id: number;
  readonly service: Service;
  readonly argument: unknown;
}

export interface MainAnswer {
  readonly kind: 'answer';
  readonly id: number;
  readonly value: unknown;
}

/** The worker's side: sends requests, and matches the answers to them. */
export class MainRequests {
  readonly #post: (request: MainRequest) => void;
  readonly #waiting = new Map<number, (value: unknown) => void>();
  #requests = 0;

  constructor(post: (request: MainRequest) => void) {
    this.#post = post;
  }

  ask<Name extends Service>(service: Name, argument: ArgumentOf<Name>): Promise<AnswerOf<Name>> {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    this.#requests += 1;
    this.#waiting.set(this.#requests, resolve);
    this.#post({ kind: 'request', id: this.#requests, service, argument });
    return promise as Promise<AnswerOf<Name>>;
  }

  take({ id, value }: MainAnswer): void {
    this.#waiting.get(id)?.(value);
    this.#waiting.delete(id);
  }
}

/** The main thread's side. No service rejects. */
export async function serve(services: MainServices, request: MainRequest): Promise<MainAnswer> {
  const service = services[request.service] as (argument: unknown) => Promise<unknown>;
  return { kind: 'answer', id: request.id, value: await service(request.argument) };
}
