import Fastify, { type FastifyError, type FastifyInstance } from 'fastify';
import { Registry } from 'prom-client';
import type { FedLog } from '../backup/log-feed.ts';
import { SystemClock } from '../base/clock.ts';
import { codeOf, messageOf } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import { addressText } from '../base/host.ts';
import type { Logger } from '../base/logger.ts';
import { transferCarefully } from '../cluster/careful-transfer.ts';
import { lastWordsOf } from '../cluster/last-words.ts';
import {
  bodyOfRequest,
  type MemberReport,
  type MemberRequest,
  memberRequestOf,
  newcomerFault,
} from '../cluster/member-change.ts';
import {
  type AdminPeer,
  type PeerAccess,
  type PeerRequest,
  requestPeer,
  streamOfPeer,
} from '../cluster/peer-request.ts';
import { summarize, witnessRole } from '../cluster/status/cluster-summary.ts';
import type { ClusterLatency, LatencyReport } from '../cluster/status/latency-report.ts';
import type {
  ClusterStatus,
  LastSeen,
  LastWords,
  MemberStatus,
  NodeStatus,
  UnreachableMember,
} from '../cluster/status/node-status.ts';
import type { ClusterSessions } from '../cluster/status/session-report.ts';
import { type StatementRequest, statementRequestOf } from '../cluster/status/statement-news.ts';
import type { Donation } from '../mysql-bridge/snapshot/core/donor-choice.ts';
import type { SnapshotCopy } from '../mysql-bridge/snapshot/snapshot-files.ts';
import type { SessionList } from '../proxy/index.ts';
import { SnapshotFetchError } from '../raft/errors.ts';
import type { RequireTlsReport } from '../raft/index.ts';
import { AdminListener } from './admin-listener.ts';
import { type CheckHost, checkRoutes } from './check-routes.ts';
import { registerLatencyMetrics } from './latency-metrics.ts';
import { backupRoute, logRoute } from './log-route.ts';
import { registerMetrics } from './metrics.ts';
import { type DialledPeer, reachRoute } from './reach-route.ts';
import { type AdminAccess, RequestGuard } from './request-guard.ts';
import { type RetireOptions, retireRoute } from './retire-route.ts';
import { type SnapshotHost, snapshotRoute } from './snapshot-route.ts';
import type { SnapshotLender } from './snapshot-transfer.ts';
import { openRemoteCopy, transferRoute } from './snapshot-transfer.ts';

/** How a transfer asked for over HTTP ended. */
export interface TransferReport {
  /** `unknown`: the leader was asked and did not answer. */
  readonly outcome: 'handed-over' | 'aborted' | 'refused' | 'unknown';
  readonly reason: string;
  readonly from: string;
  readonly to: string | null;
  readonly durationMs: number;
  /** Of one that was handed over: `to` takes writes. False: `reason` says what is still to come. */
  readonly isServing?: boolean;
}

/** What the admin server asks of its node. */
export interface AdminHost {
  status(): NodeStatus;
  latency(): LatencyReport;
  /** Of clients on this node's server. */
  sessions(): Promise<SessionList>;
  /** Hands leadership from this node to `target`; null chooses the best follower. Never rejects. */
  transfer(target: string | null): Promise<TransferReport>;
  /** Changes the members, as the leader of them. Never rejects. */
  changeMembers(request: MemberRequest): Promise<MemberReport>;
  /** Has all members refuse links without TLS, as this node knows them. Never rejects. */
  requireTls(): Promise<RequireTlsReport>;
  /** Another node, or an operator, has said something of statements that may kill servers. */
  heedStatements(request: StatementRequest): void;
}

export interface AdminServerOptions extends RetireOptions {
  readonly listen: { readonly host: string; readonly port: number };
  readonly self: string;
  readonly members: readonly (AdminPeer | DialledPeer)[];
  readonly access: AdminAccess;
  readonly host: AdminHost;
  /** Absent: this node takes no part in comparisons, as those of older versions. */
  readonly comparison?: CheckHost;
  /** Absent: this node takes none. */
  readonly snapshots?: SnapshotHost & SnapshotLender;
  /** For backups. Absent: this node has no log that it could read. */
  readonly log?: FedLog;
  readonly logger: Logger;
}

const clock = new SystemClock();
const peerTimeoutMs = 1500;
const passedOnTimeoutMs = 60_000;
const bodyBytesMax = 16 * 1024;
/** As many statements as a node remembers, each as long as may be. */
const statementsBytesMax = 4 * 1024 * 1024;
/**
 * Names the node that passed a request on: nobody passes it on again, while nodes disagree about
 * who leads.
 */
const passedOnHeader = 'x-binraft-passed-on-by';

/**
 * HTTP on the admin port: health, readiness, status, metrics, and what an operator can order so
 * far. A request for the leader that arrives elsewhere is passed on, so that any node's port will
 * do.
 */
export class AdminServer {
  readonly #options: AdminServerOptions;
  readonly #http: FastifyInstance;
  readonly #guard: RequestGuard;
  #listener: AdminListener | null = null;
  readonly #registry = new Registry();
  /** As a refusal names them. */
  readonly #known: string[] = [];
  readonly #lastSeen = new Map<string, LastSeen>();
  /** Removed, and silent since: nobody waits for their answers any more. */
  readonly #gone = new Set<string>();
  readonly #lastWords = new Map<string, LastWords>();

  constructor(options: AdminServerOptions) {
    this.#options = options;
    const { access, logger } = options;
    this.#http = Fastify({ logger: false, bodyLimit: bodyBytesMax });
    // A page of another site may send text without being asked for permission first.
    this.#http.removeContentTypeParser('text/plain');
    const names = options.members.map((member) => member.host);
    this.#guard = new RequestGuard(access, { names, clock, logger });
    registerMetrics(this.#registry, () => options.host.status());
    registerLatencyMetrics(this.#registry, () => options.host.latency());
    this.#refusals();
    this.#routes();
    const { comparison: host, log, snapshots: lender } = options;
    if (host !== undefined) checkRoutes(this.#http, { host, guard: this.#guard, logger });
    if (log !== undefined) logRoute(this.#http, { log, guard: this.#guard, clock });
    if (lender !== undefined) transferRoute(this.#http, { lender, guard: this.#guard, clock });
    if (lender !== undefined) backupRoute(this.#http, { lender, guard: this.#guard });
    this.#statementRoute();
    reachRoute(this.#http, { ...options, guard: this.#guard });
    retireRoute(this.#http, { ...options, guard: this.#guard });
    snapshotRoute(this.#http, {
      ...options,
      host: options.snapshots ?? null,
      cluster: () => this.cluster(),
      guard: this.#guard,
    });
  }

  /** Rejects FatalError PORT_TAKEN. */
  async open(): Promise<void> {
    const { host, port } = this.#options.listen;
    await this.#http.ready();
    this.#listener = new AdminListener(this.#http.routing, this.#options.access.tls);
    try {
      await this.#listener.open({ host, port });
    } catch (cause) {
      if (codeOf(cause) !== 'EADDRINUSE') throw cause;
      throw new FatalError('PORT_TAKEN', `admin port ${addressText(host, port)} is taken`, {
        cause,
      });
    }
  }

  async close(): Promise<void> {
    await this.#listener?.close();
    await this.#http.close();
  }

  /** Whatever HTTP itself finds wrong with a request has the same shape as what we find wrong. */
  #refusals(): void {
    this.#http.setErrorHandler((thrown: FastifyError, _request, reply) => {
      const status = thrown.statusCode ?? 500;
      if (status < 500) {
        return reply.code(status).send({ code: 'ADMIN_BAD_REQUEST', message: thrown.message });
      }
      this.#options.logger.error('admin-failed', { message: thrown.message, stack: thrown.stack });
      return reply.code(status).send({ code: 'ADMIN_REFUSED', message: thrown.message });
    });
    this.#http.addHook('onRoute', ({ method, url }) => {
      if (method !== 'HEAD') this.#known.push(`${method} ${url}`);
    });
    this.#http.setNotFoundHandler((request, reply) => {
      const message = `no route ${request.method} ${request.url}; there are ${this.#known.join(', ')}`;
      return reply.code(404).send({ code: 'ADMIN_BAD_REQUEST', message });
    });
  }

  #routes(): void {
    const { host } = this.#options;
    const read = { onRequest: this.#guard.for('read') };
    // Load balancers, probes and Prometheus have no password, and learn no names or data here.
    this.#http.get('/health', () => ({ status: 'alive' }));
    this.#http.get('/ready', (_request, reply) => {
      const { raft, mysql } = host.status();
      const isReady = raft.leaderId !== null && mysql.health === 'ok';
      return reply.code(isReady ? 200 : 503).send({ ready: isReady, role: mysql.role });
    });
    this.#http.get('/status', read, () => host.status());
    this.#http.get('/cluster', read, async () => {
      const cluster = await this.cluster();
      return { ...cluster, summary: summarize(cluster, Date.now()) };
    });
    this.#http.get('/latency', read, () => host.latency());
    this.#http.get('/cluster/latency', read, () => this.#clusterLatency());
    const order = { onRequest: this.#guard.for('order') };
    this.#http.get('/sessions', order, () => host.sessions());
    this.#http.get('/cluster/sessions', order, () => this.#clusterSessions());
    this.#http.get('/metrics', async (_request, reply) => {
      return reply.type(this.#registry.contentType).send(await this.#registry.metrics());
    });
    this.#http.post('/transfer', { onRequest: this.#guard.for('transfer') }, (request, reply) => {
      const target = transferTarget(request.body);
      if (target === undefined || (target !== null && !this.#isMember(target))) {
        return reply.code(400).send({
          code: 'ADMIN_BAD_REQUEST',
          message: `the body is {"target": NODE} or {"target": null}; ${this.#nodesText()}`,
        });
      }
      return this.#transfer(target, request.headers[passedOnHeader] !== undefined);
    });
    this.#http.post('/members', { onRequest: this.#guard.for('order') }, (request, reply) => {
      const change = memberRequestOf(request.body);
      if (change === null || (change.address === undefined && !this.#isMember(change.node))) {
        const message = `the body is {"add": NODE} or {"remove": NODE}; ${this.#nodesText()}`;
        return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
      }
      return this.#changeMembers(change, request.headers[passedOnHeader] !== undefined);
    });
    this.#http.post('/require-tls', { onRequest: this.#guard.for('order') }, (request) =>
      this.#requireTls(request.headers[passedOnHeader] !== undefined),
    );
    this.#http.post('/last-words', { onRequest: this.#guard.for('node') }, (request, reply) => {
      const said = lastWordsOf(request.body);
      if (said === null || !this.#isMember(said.node)) {
        const message = `the body is {"node", "code", "message"}; ${this.#nodesText()}`;
        return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
      }
      const { node, ...words } = said;
      this.#lastWords.set(node, words);
      this.#options.logger.warn('node-ended', { ...said });
      return { outcome: 'noted' };
    });
  }

  #statementRoute(): void {
    const path = '/statements';
    const options = { bodyLimit: statementsBytesMax, onRequest: this.#guard.for('order') };
    this.#http.post(path, options, (request, reply) => {
      const news = statementRequestOf(request.body);
      if (news === null) {
        const message =
          'the body is {"allow": DIGEST}, a refused statement as GET /status shows it';
        return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
      }
      const { host } = this.#options;
      if (news.kind === 'suspects' && !this.#guard.isNode(request)) {
        const message = 'only nodes say which statements are suspects';
        return reply.code(401).send({ code: 'ADMIN_UNAUTHORIZED', message });
      }
      host.heedStatements(news);
      if (request.headers[passedOnHeader] === undefined) this.tellStatements(news);
      return { outcome: 'noted' };
    });
  }

  /** To every other member; one that does not answer has nobody to keep a statement from. */
  tellStatements(news: StatementRequest): void {
    const { members, self } = this.#options;
    const body = news.kind === 'allow' ? { allow: news.digest } : { suspects: news.suspects };
    for (const member of members) {
      if (member.id !== self)
        void this.#passOn(member, '/statements', body, { isUrgentNews: true });
    }
  }

  /** A snapshot of another member. */
  openCopy({ donor, snapshot }: Donation, signal: AbortSignal): Promise<SnapshotCopy> {
    const { members, access } = this.#options;
    const peer = members.find(({ id }) => id === donor);
    if (peer === undefined) return Promise.reject(new SnapshotFetchError(`${donor} is no member`));
    return openRemoteCopy(
      snapshot,
      (path, stop) => streamOfPeer(peer, { path, signal: stop }, access),
      { clock, signal },
    );
  }

  #nodesText(): string {
    return `nodes are ${this.#options.members.map(({ id }) => id).join(', ')}`;
  }

  #isMember(id: string): boolean {
    return this.#options.members.some((member) => member.id === id);
  }

  async #transfer(target: string | null, isPassedOn: boolean): Promise<TransferReport> {
    const { host } = this.#options;
    const { raft } = host.status();
    if (raft.leaderId === target && target !== null) {
      const reason = `${target} leads already`;
      return { outcome: 'refused', reason, from: target, to: target, durationMs: 0 };
    }
    const leader = isPassedOn ? null : this.#leaderElsewhere();
    if (leader === null) {
      const { self } = this.#options;
      const askAll = async (): Promise<ClusterStatus['nodes']> => (await this.cluster()).nodes;
      return await transferCarefully(target, { self, host, clock, askAll });
    }
    const passedOn = await this.#passOn<TransferReport>(leader, '/transfer', { target });
    return passedOn.outcome === 'answered'
      ? passedOn.report
      : { ...passedOn, from: leader.id, to: target, durationMs: 0 };
  }

  async #changeMembers(request: MemberRequest, isPassedOn: boolean): Promise<MemberReport> {
    const leader = isPassedOn ? null : this.#leaderElsewhere();
    if (leader === null) return await this.#changeHere(request);
    const body = bodyOfRequest(request);
    const passedOn = await this.#passOn<MemberReport>(leader, '/members', body);
    return passedOn.outcome === 'answered' ? passedOn.report : passedOn;
  }

  /** A newcomer is looked at first: a wrong address changes nothing. */
  async #changeHere(request: MemberRequest): Promise<MemberReport> {
    const { host, access } = this.#options;
    const { node: id, address } = request;
    if (address === undefined) return await host.changeMembers(request);
    const asked = await askPeer<NodeStatus>(
      { id, host: address.host, adminPort: address.port + 1 },
      '/status',
      access,
    );
    const answer = asked.kind === 'reached' ? { ...asked, status: asked.body } : asked;
    const reason = newcomerFault(answer, { leader: host.status(), raftPort: address.port });
    if (reason !== null) return { outcome: 'refused', reason };
    const isWitness = asked.kind === 'reached' && asked.body.mysql.role === witnessRole;
    return await host.changeMembers({ ...request, isWitness });
  }

  /** By the leader: no other one is sure to know all members. */
  async #requireTls(isPassedOn: boolean): Promise<RequireTlsReport> {
    const leader = isPassedOn ? null : this.#leaderElsewhere();
    if (leader === null) return await this.#options.host.requireTls();
    const passedOn = await this.#passOn<RequireTlsReport>(leader, '/require-tls', {});
    if (passedOn.outcome === 'answered') return passedOn.report;
    const { outcome, reason } = passedOn;
    return { outcome, reason: `${reason}; install this release on all nodes first` };
  }

  /**
   * Whom a request for the leader is passed on to; null when that is this node, or nobody knows.
   */
  #leaderElsewhere(): AdminPeer | null {
    const { host, self, members } = this.#options;
    const { leaderId } = host.status().raft;
    return members.find(({ id }) => id === leaderId && id !== self) ?? null;
  }

  async #passOn<Report>(
    leader: AdminPeer,
    path: string,
    body: object,
    how: Pick<PeerRequest, 'isUrgentNews'> = {},
  ): Promise<PassedOn<Report>> {
    const signal = AbortSignal.timeout(passedOnTimeoutMs);
    const headers = { [passedOnHeader]: this.#options.self };
    try {
      const request = { path, body, headers, signal, ...how };
      const answer = await requestPeer(leader, request, this.#options.access);
      if (answer.isOk) return { outcome: 'answered', report: answer.body as Report };
      const reason = `the leader ${leader.id} answered with HTTP status ${answer.status}`;
      // Below 500 it says that it did nothing; above, only that something went wrong.
      return { outcome: answer.status < 500 ? 'refused' : 'unknown', reason };
    } catch (thrown) {
      const reason = `the leader ${leader.id} did not answer: ${reasonOf(thrown)}`;
      return { outcome: 'unknown', reason };
    }
  }

  /** Every member as it is now, asked by this node. */
  async cluster(): Promise<ClusterStatus> {
    const own = (): NodeStatus => this.#options.host.status();
    const nodes = await this.#askAll('/status', own, ({ kind, id, body }) => {
      return { kind, id, status: body };
    });
    return { askedNode: this.#options.self, nodes: nodes.map((member) => this.#remember(member)) };
  }

  /** Of a node that does not answer, what it last said tells where its files are. */
  #remember(member: MemberStatus): MemberStatus {
    if (member.kind === 'reached') {
      const at = new Date().toISOString();
      this.#lastSeen.set(member.id, { at, files: member.status.files ?? null });
      this.#lastWords.delete(member.id);
      return member;
    }
    const lastSeen = this.#lastSeen.get(member.id);
    const lastWords = this.#lastWords.get(member.id);
    return {
      ...member,
      ...(lastSeen !== undefined && { lastSeen }),
      ...(lastWords !== undefined && { lastWords }),
    };
  }

  async #clusterLatency(): Promise<ClusterLatency> {
    const own = (): LatencyReport => this.#options.host.latency();
    const nodes = await this.#askAll('/latency', own, ({ kind, id, body }) => {
      return { kind, id, report: body };
    });
    return { askedNode: this.#options.self, nodes };
  }

  async #clusterSessions(): Promise<ClusterSessions> {
    const own = (): Promise<SessionList> => this.#options.host.sessions();
    const nodes = await this.#askAll('/sessions', own, ({ kind, id, body }) => {
      return { kind, id, report: body };
    });
    return { askedNode: this.#options.self, nodes };
  }

  /**
   * Every member's answer on this path, this one's own from `own`; `reached` puts an answer into
   * words of its own.
   */
  async #askAll<Body, Reached>(
    path: string,
    own: () => Body | Promise<Body>,
    reached: (answer: ReachedPeer<Body>) => Reached,
  ): Promise<readonly (Reached | UnreachableMember)[]> {
    const { access, members, self } = this.#options;
    const hasLeft = (id: string): boolean => access.hasLeft?.(id) === true;
    const answers = await Promise.all(
      members
        .filter(({ id }) => !(hasLeft(id) && this.#gone.has(id)))
        .map(async (member) => {
          const answer: ReachedPeer<Body> | UnreachableMember =
            member.id === self
              ? { kind: 'reached', id: self, body: await own() }
              : await askPeer<Body>(member, path, this.#options.access);
          if (answer.kind === 'unreachable' && hasLeft(member.id)) {
            this.#gone.add(member.id);
            return [];
          }
          this.#gone.delete(member.id);
          return [answer.kind === 'reached' ? reached(answer) : answer];
        }),
    );
    return answers.flat();
  }
}

/** What became of a request that the leader was asked to carry out. */
type PassedOn<Report> =
  | { readonly outcome: 'answered'; readonly report: Report }
  | { readonly outcome: 'refused' | 'unknown'; readonly reason: string };

interface ReachedPeer<Body> {
  readonly kind: 'reached';
  readonly id: string;
  readonly body: Body;
}

async function askPeer<Body>(
  member: AdminPeer,
  path: string,
  access: PeerAccess,
): Promise<ReachedPeer<Body> | UnreachableMember> {
  const { id } = member;
  const address = addressText(member.host, member.adminPort);
  try {
    const signal = AbortSignal.timeout(peerTimeoutMs);
    const { isOk, status, body } = await requestPeer(member, { path, signal }, access);
    if (isOk) return { kind: 'reached', id, body: body as Body };
    return { kind: 'unreachable', id, address, reason: `HTTP status ${status}` };
  } catch (thrown) {
    return { kind: 'unreachable', id, address, reason: reasonOf(thrown) };
  }
}

/** `fetch failed` says nothing; its cause does. */
function reasonOf(thrown: unknown): string {
  if (thrown instanceof Error && thrown.name === 'TimeoutError') return 'no answer in time';
  return messageOf(thrown instanceof Error && thrown.cause !== undefined ? thrown.cause : thrown);
}

/** Undefined when the body is none of ours. */
function transferTarget(body: unknown): string | null | undefined {
  if (typeof body !== 'object' || body === null || !('target' in body)) return undefined;
  const { target } = body;
  return target === null || typeof target === 'string' ? target : undefined;
}
