import type { Socket } from 'node:net';
import { hostname } from 'node:os';
import { TLSSocket } from 'node:tls';
import type { FastifyReply, FastifyRequest, onRequestHookHandler } from 'fastify';
import type { Clock } from '../../base/clock.ts';
import { plainAddress } from '../../base/ip-address.ts';
import type { PendingLogins } from '../../base/pending-logins.ts';
import {
  Administrators,
  type AdministratorsOptions,
  type Credentials,
  namesUser,
  type ReplicatedAdministrator,
} from './administrators.ts';
import type { PeerAccess } from './client/peer-request.ts';
import {
  isFromOtherSite,
  isFromThisMachine,
  isOwnName,
  type RequestOrigin,
} from './request-origin.ts';
import { refused } from './route.ts';

/** The access rules of the admin port. */
export interface AdminAccess
  extends PeerAccess,
    Pick<AdministratorsOptions, 'account' | 'passwords' | 'replicated'> {
  /** Whether reads without a password are allowed from everywhere, or only from this host. */
  readonly openReads: 'everywhere' | 'loopback';
}

/**
 * Who may use a route. `public`: anyone, such as load balancers and Prometheus. `read`: as
 * `openReads` says. `data`: an administrator who may read the log. `node`: only nodes of this
 * cluster.
 */
export type RouteAccess = 'public' | 'read' | 'administrator' | 'data' | 'node';

const recheckMs = 500;

/** Lets a request pass to its route, or refuses it before its body is read. */
export class RequestGuard {
  readonly #access: AdminAccess;
  readonly #administrators: Administrators;
  readonly #names: readonly string[];
  readonly #pending: PendingLogins;
  readonly #clock: Clock;
  readonly #checked = new WeakMap<FastifyRequest, Credentials>();

  /** `names` are the host names under which other nodes reach this port. */
  constructor(
    access: AdminAccess,
    options: Pick<AdministratorsOptions, 'logger'> & {
      readonly clock: Clock;
      readonly pending: PendingLogins;
      readonly names: readonly string[];
    },
  ) {
    this.#access = access;
    this.#administrators = new Administrators({ ...access, ...options });
    this.#names = [...options.names, 'localhost', hostname()];
    this.#pending = options.pending;
    this.#clock = options.clock;
  }

  for(purpose: RouteAccess): onRequestHookHandler {
    return (request, reply, pass) => {
      if (request.method === 'POST' && isFromOtherSite(request.headers)) return refuseSite(reply);
      this.#admit(purpose, request, reply).then((isAdmitted) => {
        if (isAdmitted) pass();
      }, pass);
    };
  }

  /** Answers the request itself unless it is admitted. */
  async #admit(
    purpose: RouteAccess,
    request: FastifyRequest,
    reply: FastifyReply,
  ): Promise<boolean> {
    if (purpose !== 'public') this.#checked.set(request, await this.#authenticate(request));
    // A route would wait in vain for the end of a connection that has already ended.
    if (request.socket.destroyed) return false;
    if (purpose === 'public' || this.#isOpen(purpose, originOf(request))) {
      this.#serveWithoutLogin(request, reply);
      return true;
    }
    const credentials = this.#credentialsOf(request);
    const isAccount = credentials.kind === 'account' && purpose !== 'node';
    if (!isAccount && credentials.kind !== 'cluster-secret') {
      refuse(reply, purpose, credentials);
      return false;
    }
    const logRefusal = isAccount ? this.#logRefusal(purpose) : null;
    if (logRefusal !== null) {
      refuseLog(reply, logRefusal);
      return false;
    }
    this.#pending.loggedIn(request.socket);
    if (isAccount) this.#endWithAccess(reply, purpose);
    return true;
  }

  #logRefusal(purpose: RouteAccess): ReplicatedAdministrator['logRefusal'] {
    return purpose === 'data' ? (this.#access.replicated?.logRefusal ?? null) : null;
  }

  /** The answer may be an endless stream. Afterwards the next request has its own deadline. */
  #serveWithoutLogin({ socket }: FastifyRequest, reply: FastifyReply): void {
    if (this.hasNodeCertificate(socket)) this.#pending.loggedIn(socket);
    this.#pending.suspendDeadline(socket);
    reply.raw.once('close', () => this.#pending.restartDeadline(socket));
  }

  /** Cuts an answer that still runs when its password or its privilege is no longer valid. */
  #endWithAccess({ raw, request }: FastifyReply, purpose: RouteAccess): void {
    const { socket, headers } = request;
    const recheck = async (): Promise<void> => {
      const kind = await this.#administrators.checkAccount(headers.authorization ?? '');
      if (kind !== 'account' || this.#logRefusal(purpose) !== null) socket.destroy();
      if (socket.destroyed) stop();
    };
    const stop = this.#clock.every(recheckMs, () => void recheck());
    raw.once('close', stop);
  }

  hasNodeCertificate(socket: Socket): boolean {
    return socket instanceof TLSSocket && this.#access.tls.isNode(socket);
  }

  /** Whether the request has proved what a route for administrators asks for. */
  isAdministrator(request: FastifyRequest): boolean {
    const { kind } = this.#credentialsOf(request);
    return kind === 'account' || kind === 'cluster-secret';
  }

  isNode(request: FastifyRequest): boolean {
    return this.#credentialsOf(request).kind === 'cluster-secret';
  }

  /** Who sent a request that was admitted, in words for the history. */
  senderOf(request: FastifyRequest): string {
    const { kind } = this.#credentialsOf(request);
    const address = plainAddress(request.socket.remoteAddress ?? '');
    if (kind === 'account') return `${this.#access.account()?.user} from ${address}`;
    return `${kind === 'cluster-secret' ? 'a holder of the cluster secret' : 'an anonymous client'} from ${address}`;
  }

  /** The result of the check of the request's credentials. Public routes have none. */
  checkedCredentials(request: FastifyRequest): Credentials | undefined {
    return this.#checked.get(request);
  }

  /** The sender's name for the audit log. Any other user name could be a misplaced password. */
  accountOf(request: FastifyRequest): string | null {
    const { kind } = this.#credentialsOf(request);
    if (kind === 'cluster-secret') return '(cluster secret)';
    const user = this.#access.account()?.user;
    return user !== undefined && namesUser(request.headers.authorization, user) ? user : null;
  }

  #credentialsOf(request: FastifyRequest): Credentials {
    return this.#checked.get(request) ?? { kind: 'none' };
  }

  async #authenticate(request: FastifyRequest): Promise<Credentials> {
    const { socket } = request;
    if (this.hasNodeCertificate(socket)) return { kind: 'cluster-secret' };
    const address = socket.remoteAddress ?? '';
    return await this.#administrators.authenticate(request.headers.authorization, address);
  }

  /** Pages of other sites are never let in without a password. */
  #isOpen(purpose: RouteAccess, origin: RequestOrigin): boolean {
    if (purpose !== 'read') return false;
    if (this.#access.openReads === 'everywhere') return true;
    return isOwnName(origin.host, this.#names) && isFromThisMachine(origin);
  }
}

function originOf({ socket, headers }: FastifyRequest): RequestOrigin {
  const { remoteAddress, localAddress } = socket;
  return { remoteAddress, localAddress, host: headers.host };
}

function refuseSite(reply: FastifyReply): void {
  const message = 'a web page of another site may not send requests to this port';
  void reply.code(403).send({ code: 'ADMIN_UNAUTHORIZED', message });
}

function refuseLog(reply: FastifyReply, why: 'unconfirmed' | 'revoked'): void {
  if (why === 'revoked') {
    const message =
      "this needs the privilege REPLICATION SLAVE, which the administrator's account lacks";
    void reply.code(403).send({ code: 'ADMIN_UNAUTHORIZED', message });
    return;
  }
  const message =
    "no primary has confirmed the administrator's password since this node started: try again, or use the cluster secret on a node's host";
  void refused(reply, 503, message);
}

function refuse(reply: FastifyReply, purpose: RouteAccess, credentials: Credentials): void {
  if (credentials.kind === 'too-many') {
    const seconds = Math.ceil(credentials.waitMs / 1000);
    const message = `too many wrong passwords came from this address: wait ${seconds} s, or use the cluster secret`;
    void reply
      .code(429)
      .header('retry-after', seconds)
      .send({ code: 'ADMIN_TOO_MANY_TRIES', message });
    return;
  }
  void reply
    .code(401)
    .header('www-authenticate', 'Basic realm="binraft", charset="UTF-8"')
    .send({ code: 'ADMIN_UNAUTHORIZED', message: reasonOf(purpose, credentials) });
}

function reasonOf(purpose: RouteAccess, { kind }: Credentials): string {
  if (kind === 'locked')
    return "the administrator's account is locked or dropped in MySQL (see docs/operating/security.md)";
  if (purpose === 'node')
    return "only nodes of this cluster may send this request: it needs the cluster secret, and the administrator's password is not enough";
  const what = kind === 'none' ? 'this needs a password' : 'the password is wrong';
  return `${what}: give that of accounts.administrator as HTTP Basic, or the header Authorization: Bearer with the one derived from the cluster secret`;
}
