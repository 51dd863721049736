import { randomBytes } from 'node:crypto';
import { createServer, type Socket } from 'node:net';
import { assert } from '../../../base/assert.ts';
import type { AuditRecorder } from '../../../base/audit-recorder.ts';
import type { Clock } from '../../../base/clock.ts';
import { closeIfInReserve } from '../../../base/descriptors.ts';
import { messageOf } from '../../../base/errors.ts';
import { addressText } from '../../../base/host.ts';
import type { Logger } from '../../../base/logger.ts';
import { PendingLogins } from '../../../base/pending-logins.ts';
import { type ListenAddress, PortListener } from '../../../base/port-listener.ts';
import { sha256 } from '../../../base/sha256.ts';
import { silentHosts } from '../../../base/silent-hosts.ts';
import {
  clientPortOptions,
  type PortCertificate,
  TlsAcceptor,
} from '../../../base/tls-acceptor.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import { type ConnectionFacts, connectionFacts } from '../../consumers/connection-facts.ts';
import type { AdmittedAccount, ConsumerCaller } from '../../consumers/consumer-access.ts';
import type { ConsumerList } from '../../consumers/consumer-list.ts';
import { type ConsumerLogins, wrongPassword } from '../../consumers/consumer-logins.ts';
import type { WayBack } from '../../consumers/way-back.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { passwordDigest } from '../../formats/protocol/auth/caching-sha2-password.ts';
import { firstBinlogOffset, isOneShot } from '../../formats/protocol/commands.ts';
import { type ErrPacket, writeErr } from '../../formats/protocol/err-packet.ts';
import { nonceBytes } from '../../formats/protocol/handshake.ts';
import { encodePacket } from '../../formats/protocol/packet-writer.ts';
import { tlsRequired } from '../../formats/protocol/tls-request.ts';
import { MySqlConnection, type MySqlEndpoint } from '../../server/client/mysql-connection.ts';
import type { InternalAccount } from '../../server/mysql-server.ts';
import type { ReadableLog } from '../ledger/log-reader.ts';
import { withinApplierWindow } from './applier-window.ts';
import { type DumpLedger, DumpStream } from './dump-stream.ts';
import { DumpTimeline } from './dump-timeline.ts';
import type { OpenFeed } from './event-feed.ts';
import { forOtherServers } from './for-other-servers.ts';
import { fileAt } from './log-file-position.ts';
import { PasswordReader } from './password-reader.ts';
import { ownConnectionIds } from './query-route.ts';
import { SourceConnection } from './source-connection.ts';
import {
  loginRefused,
  replicaReplaced,
  retryableDumpError,
  tooManySessions,
} from './source-error.ts';
import { checkSourceLimits, defaultSourceLimits, type SourceLimits } from './source-limits.ts';
import type { SentPassword, SourceAccount } from './source-login.ts';
import { type DumpRequest, type RelayLogin, SourceSession } from './source-session.ts';
import { sourceVariables } from './source-variables.ts';

/** Sessions that are reserved for this host, so that the node's own server can always connect. */
const ownSessions = 2;

/** What the source needs to know of the ledger. */
export interface SourceLedger extends DumpLedger {
  readonly committed: GtidSet;
  readonly purged: GtidSet;
  /** The newest index between two transactions. No complete transaction comes after it. */
  readonly settledIndex: LogIndex;
}

/** An account whose password the node knows. The password is never empty. */
interface KnownAccount extends InternalAccount, Pick<SourceAccount, 'isRelayed'> {
  /** False for the account of the node's own parts, whose sessions are not listed. */
  readonly isConsumer?: boolean;
}

/** The client of one connection. */
interface Client {
  readonly socket: Socket;
  /** Its address and port. */
  readonly address: string;
  /** The accounts at the time when it connected. */
  readonly accounts: readonly (KnownAccount & SourceAccount)[];
  /** After the login, exactly one of these two is set. */
  known?: KnownAccount | undefined;
  checked?: { readonly caller: ConsumerCaller; readonly admitted: AdmittedAccount };
}

export interface SourceServerOptions {
  /** `require_secure_transport` is on. */
  readonly requiresTls?: boolean;
  /** Port 0 takes a free one. */
  readonly listen: ListenAddress;
  readonly accounts: readonly KnownAccount[];
  /** Checks MySQL accounts. Without it, only `accounts` can log in. */
  readonly logins?: Pick<ConsumerLogins, 'check' | 'checkFile' | 'primaryFor'>;
  readonly consumers?: Pick<ConsumerList, 'add'>;
  readonly audit?: Pick<AuditRecorder, 'record'> | undefined;
  /** Needed for accounts that are relayed. */
  readonly primary?: {
    /** A read-write port. */
    readonly endpoint: MySqlEndpoint;
    readonly loginTimeoutMs: number;
    /** See `Raft.readIndexOfLeader`. */
    readonly readIndex: () => Promise<LogIndex>;
  };
  /** The account of nodes on their own servers, which no other server has. */
  readonly internalUser: string;
  readonly raft: ReadableLog;
  readonly ledger: SourceLedger;
  /** The feed of this node's own server, which can be paused and rewritten. */
  readonly ownFeed?: {
    readonly serverId: number;
    readonly ledger: DumpLedger;
    /** Its `replica_parallel_workers`. */
    readonly appliers: number;
    readonly open?: OpenFeed | undefined;
  };
  /** Filters the log for the old server of a move. */
  readonly wayBackFeed?: (wayBack: WayBack) => OpenFeed;
  /** The FORMAT_DESCRIPTION event of this node's own server. Dumps are refused while it is null. */
  readonly formatDescription: () => Uint8Array | null;
  /** The UUID and id of the binlog port. No replica may have the same, not even the node's own. */
  readonly serverUuid: string;
  readonly serverId: number;
  /** Variables of the node's own server that a client needs in order to read the binlog. */
  readonly chosenVariables?: () => Readonly<Record<string, string>>;
  /** Whether this node knows a leader. A consumer of changes is sent away when it does not. */
  readonly hasLeader?: () => boolean;
  /** The version of the node's own server. */
  readonly version: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits?: Partial<SourceLimits>;
}

/** One dump, for status pages. */
export interface SourceDumpStatus {
  readonly replicaUuid: string | null;
  readonly replicaServerId: number;
  /** The next log index that the dump will read. */
  readonly nextIndex: number | null;
  /** The dump ends at the end of the log. */
  readonly isOneShot: boolean;
}

/** A replica or a named consumer for which the log is to be kept. */
export interface SourceReader {
  readonly name: string;
  /** It needs the entries after this one. */
  readonly index: number;
}

/**
 * The binlog port. To a MySQL replica, `mysqlbinlog` or a change-capture client, it is a MySQL
 * source with GTIDs whose binlog is the committed Raft log. Every node serves the same
 * transactions.
 */
export class SourceServer implements AsyncDisposable {
  readonly #options: SourceServerOptions;
  readonly #limits: SourceLimits;
  readonly #listener: PortListener;
  readonly #connections = new Set<SourceConnection>();
  readonly #pending: PendingLogins;
  readonly #loggedIn = new Map<SourceConnection, Client>();
  readonly #passwords = new PasswordReader();
  readonly #dumps = new Map<SourceConnection, DumpRequest>();
  /** Named consumers that have left, by name. */
  readonly #departed = new Map<string, SourceReader>();
  #accounts: Client['accounts'] = [];
  #relayCount = 0;
  #tls: TlsAcceptor | null = null;
  #connectionCount = 0;

  constructor(options: SourceServerOptions) {
    this.#options = options;
    this.#limits = checkSourceLimits({ ...defaultSourceLimits, ...options.limits });
    this.#pending = new PendingLogins(options.clock, { deadlineMs: this.#limits.loginTimeoutMs });
    this.setAccounts(options.accounts);
    this.#listener = new PortListener(() =>
      createServer({ noDelay: true }, (socket) => {
        // The node's own MySQL connects to this port too.
        if (closeIfInReserve(socket, 'node')) return;
        silentHosts.watch(socket);
        this.#accept(socket);
      }),
    );
  }

  get dumps(): readonly SourceDumpStatus[] {
    return [...this.#dumps].map(([connection, request]) => ({
      replicaUuid: request.replicaUuid,
      replicaServerId: request.serverId,
      isOneShot: isOneShot(request),
      nextIndex: connection.nextIndex,
    }));
  }

  /**
   * Returns the readers for which the log must be kept, apart from the node's own server. A named
   * consumer that has left since the last call is listed once more, so that a short visit counts
   * too.
   */
  takeReaders(): readonly SourceReader[] {
    const attached = [...this.#dumps].flatMap(([connection, request]) =>
      this.#readerOf(connection, request),
    );
    const departed = [...this.#departed.values()];
    this.#departed.clear();
    return [...departed, ...attached];
  }

  #readerOf(connection: SourceConnection, request: DumpRequest): readonly SourceReader[] {
    const { consumer } = request;
    const isOwn = this.#isOwnServer(connection, request);
    const first = consumer === undefined ? connection.nextIndex : connection.resumeIndex;
    if (isOwn || isOneShot(request) || consumer === '' || first === null) return [];
    return [{ name: activityOf(request), index: first - 1 }];
  }

  /** Any client can claim a server id, so the account counts too. */
  #isOwnServer(connection: SourceConnection, { serverId }: DumpRequest): boolean {
    const known = this.#loggedIn.get(connection)?.known;
    return isInternal(known) && serverId === this.#options.ownFeed?.serverId;
  }

  /** Applies to new connections. The list of consumers ends those that have lost their access. */
  setAccounts(accounts: SourceServerOptions['accounts']): void {
    this.#accounts = accounts.map((account) => ({
      ...account,
      passwordDigest: passwordDigest(account.password, sha256),
    }));
  }

  /** From now on clients are offered TLS, with this certificate. */
  setCertificate(identity: PortCertificate): void {
    this.#tls = new TlsAcceptor(clientPortOptions(identity), (error) =>
      this.#options.logger.debug('source-tls-failed', { reason: messageOf(error) }),
    );
  }

  /** Settles with the port. Rejects with Node's error, such as EADDRINUSE. */
  async open(): Promise<number> {
    return await this.#listener.open(this.#options.listen);
  }

  /** Ends all sessions; replicas try again by themselves. Idempotent. */
  async close(): Promise<void> {
    const stopped = this.#listener.close();
    const connections = [...this.#connections];
    for (const connection of connections) connection.destroy('the node stops');
    await Promise.all([stopped, ...connections.map(({ closed }) => closed)]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #accept(socket: Socket): void {
    this.#pending.add(socket);
    const refusal = this.#refusalIfFull(socket);
    if (refusal !== null) {
      socket.on('error', () => {});
      socket.end(encodePacket(writeErr(refusal), 0));
      return;
    }
    const { address, port } = connectionFacts(socket).origin;
    const client: Client = {
      socket,
      address: addressText(address, port),
      accounts: this.#accounts,
    };
    const connectionId = ownConnectionIds.first + (this.#connectionCount % ownConnectionIds.count);
    this.#connectionCount += 1;
    const logger = this.#options.logger.child({ connectionId, peer: socket.remoteAddress });
    const connection: SourceConnection = new SourceConnection({
      socket,
      session: this.#newSession(connectionId, client, () => connection.hasTls),
      tls: this.#tls,
      limits: this.#limits,
      clock: this.#options.clock,
      logger,
      createDump: (parts) =>
        this.#createDump(
          parts,
          this.#isOwnServer(connection, parts.request),
          client.checked?.admitted.access.wayBack,
        ),
      publicKey: () => this.#passwords.publicPem(),
      checkPassword: (password, facts) => this.#checkPassword(client, password, facts),
      onLogin: (user, facts) => this.#onLogin(connection, client, { user, ...facts }),
      onFailedLogin: ({ user, err }) => this.#recordFailedLogin(client, user, err),
      openPrimary: (login) => this.#openPrimary(client, login),
      catchUp: async (signal) =>
        await this.#options.ledger.caughtUpTo(await this.#primary.readIndex(), { signal }),
      onDump: (dumping, request) => this.#onDump(dumping, request, logger),
    });
    this.#connections.add(connection);
    void connection.closed.then(() => {
      const request = this.#dumps.get(connection);
      if (request?.consumer !== undefined && this.#departed.size < this.#limits.sessionsMax)
        for (const one of this.#readerOf(connection, request)) this.#departed.set(one.name, one);
      this.#connections.delete(connection);
      this.#loggedIn.delete(connection);
      this.#dumps.delete(connection);
    });
  }

  #refusalIfFull(socket: Socket): ErrPacket | null {
    const { sessionsMax } = this.#limits;
    const reserved = socket.remoteAddress === socket.localAddress ? 0 : ownSessions;
    return this.#loggedIn.size + reserved >= sessionsMax ? tooManySessions(sessionsMax) : null;
  }

  /** The node's own server replicates without TLS, so the node's own address is exempt. */
  #refusalIfPlain(socket: Socket, hasTls: boolean): ErrPacket | null {
    const isOwn = socket.remoteAddress === socket.localAddress;
    return this.#options.requiresTls === true && !hasTls && !isOwn ? tlsRequired : null;
  }

  async #checkPassword(
    client: Client,
    sent: SentPassword,
    facts: ConnectionFacts,
  ): Promise<ErrPacket | null> {
    const { logins } = this.#options;
    const { user } = sent;
    const known = client.accounts.find((account) => account.user === user);
    const password = known?.password ?? (await this.#passwords.read(sent, facts.tls !== null));
    if (password === null || logins === undefined) return loginRefused(user, wrongPassword);
    const caller = { user, password, ...facts };
    const verdict = await (known ? logins.checkFile(known) : logins.check(caller, 'binlog'));
    if (verdict.kind === 'file') return null;
    if (verdict.kind !== 'admitted') return loginRefused(user, verdict);
    client.checked = { caller, admitted: verdict };
    return null;
  }

  #onLogin(
    connection: SourceConnection,
    client: Client,
    { user, tls }: Omit<ConsumerCaller, 'password'>,
  ): void {
    client.known = client.accounts.find((account) => account.user === user);
    this.#pending.loggedIn(client.socket);
    this.#loggedIn.set(connection, client);
    const { known, checked } = client;
    if (isInternal(known)) return;
    const accountHost = checked?.admitted.identity.host;
    const who = { port: 'binlog', account: user, accountHost, client: client.address } as const;
    const { audit } = this.#options;
    audit?.record({ audit: 'login', ...who }, { outcome: 'ok' });
    void connection.closed.then(() =>
      audit?.record({ audit: 'logout', ...who }, { outcome: 'ok' }),
    );
    const remove = this.#options.consumers?.add({
      port: 'binlog',
      login: checked?.admitted ?? { kind: 'file', user, password: known?.password ?? '' },
      client: client.address,
      isSecure: tls !== null,
      activity: () => activityOf(this.#dumps.get(connection)),
      // As after KILL on a MySQL source, a replica tries again, and its next login decides.
      end: ({ reason }) => connection.dismiss(retryableDumpError(`The dump ends: ${reason}`)),
    });
    void connection.closed.then(remove);
  }

  #recordFailedLogin({ address: client }: Client, account: string, { number }: ErrPacket): void {
    const result = { outcome: 'failed', error: String(number) } as const;
    this.#options.audit?.record({ audit: 'login', port: 'binlog', account, client }, result);
  }

  get #primary(): NonNullable<SourceServerOptions['primary']> {
    assert(this.#options.primary !== undefined, 'a source that relays knows where to');
    return this.#options.primary;
  }

  /**
   * At most half of all sessions are relayed, so that a tool's connection pool cannot lock out
   * replicas.
   */
  async #openPrimary({ known, checked }: Client, choices: RelayLogin): Promise<Socket> {
    const account = checked?.caller ?? known;
    assert(account !== undefined, 'only a client that has logged in is relayed');
    if (2 * this.#relayCount >= this.#limits.sessionsMax)
      throw new Error(`${this.#relayCount} of its sessions have one: use the read-write port`);
    const release = (): void => {
      this.#relayCount -= 1;
    };
    this.#relayCount += 1;
    try {
      const { clock, logins } = this.#options;
      const forwarded = checked && logins?.primaryFor(checked.caller, 'relay');
      const connection = await MySqlConnection.open({
        ...this.#primary,
        endpoint: forwarded ?? this.#primary.endpoint,
        account,
        choices,
        clock,
      });
      return connection.detach().once('close', release);
    } catch (thrown) {
      release();
      throw thrown;
    }
  }

  #newSession(
    connectionId: number,
    { socket, accounts }: Client,
    hasTls: () => boolean,
  ): SourceSession {
    const port = socket.localPort ?? 0;
    return new SourceSession({
      accounts,
      admitsOthers: this.#options.logins !== undefined,
      refusalOfLogin: () => this.#refusalIfFull(socket) ?? this.#refusalIfPlain(socket, hasTls()),
      connectionId,
      // Seven bits and no zero: a nonce ends at a zero byte for some clients.
      nonce: randomBytes(nonceBytes).map((byte) => byte & 0x7f || 1),
      version: this.#options.version,
      offersTls: this.#tls !== null,
      sha256,
      facts: () => this.#facts(port),
    });
  }

  #createDump(
    parts: Pick<ConstructorParameters<typeof DumpStream>[0], 'request' | 'sink' | 'signal'>,
    isOwnServer: boolean,
    wayBack: WayBack | undefined,
  ): DumpStream | null {
    const { raft, clock, serverId, internalUser, ownFeed } = this.#options;
    const { request } = parts;
    const isOwn = isOwnServer && ownFeed !== undefined;
    const ledger = isOwn ? ownFeed.ledger : this.#options.ledger;
    const formatDescription = this.#options.formatDescription();
    if (formatDescription === null) return null;
    const { isMysqlbinlog = false } = request;
    const isByGtids = request.position === null && !isOneShot(request);
    const isReplica = isByGtids && request.replicaUuid !== null && request.consumer === undefined;
    return new DumpStream({
      ...parts,
      log: raft,
      ledger,
      clock,
      timeline: new DumpTimeline({
        serverId,
        formatDescription,
        onlyFile: isMysqlbinlog && isOneShot(request) && request.file !== '' ? request.file : null,
        isByPosition: request.position !== null && !isMysqlbinlog,
        isReplica,
        isMysqlbinlog,
        isFirstRotateChecked: request.wantsChecksums,
      }),
      adapt: (payload) =>
        isOwn
          ? withinApplierWindow(payload, ownFeed.appliers)
          : forOtherServers(payload, internalUser),
      openFeed: isOwn ? ownFeed.open : wayBack && this.#options.wayBackFeed?.(wayBack),
      wayBack,
      externalUuid: ownFeed === undefined || isOwn ? null : request.replicaUuid,
      unknownGtidWaitMs: this.#limits.unknownGtidWaitMs,
      hasLeader: () => this.#options.hasLeader?.() ?? true,
    });
  }

  /**
   * A replica that attaches again has lost its earlier connection, whether or not this end has
   * noticed.
   */
  #onDump(connection: SourceConnection, request: DumpRequest, logger: Logger): void {
    const { replicaUuid, serverId } = request;
    logger.info('source-dump-started', { replicaUuid, replicaServerId: serverId });
    const isOwn = this.#isOwnServer(connection, request);
    for (const [other, its] of this.#dumps) {
      const isSame = replicaUuid !== null && its.replicaUuid === replicaUuid;
      if (isSame && this.#isOwnServer(other, its) === isOwn) other.dismiss(replicaReplaced);
    }
    this.#dumps.set(connection, request);
  }

  /**
   * The listed files are only the start and the end of the log, because one dump covers all of it.
   */
  #facts(port: number): ReturnType<ConstructorParameters<typeof SourceSession>[0]['facts']> {
    const { serverId, serverUuid, version, ledger, raft } = this.#options;
    const executed = ledger.committed.toString();
    const commandBytesMax = this.#limits.commandBytesMax;
    const offset = BigInt(firstBinlogOffset);
    const indexes = new Set([raft.status.firstIndex, ledger.settledIndex + 1]);
    return {
      systemVariables: sourceVariables({
        serverId,
        serverUuid,
        port,
        version,
        executed,
        commandBytesMax,
        purged: ledger.purged.toString(),
        chosen: this.#options.chosenVariables?.(),
      }),
      files: [...indexes].map((index) => ({ file: fileAt(index), offset })),
    };
  }
}

function isInternal(account: KnownAccount | undefined): boolean {
  return account !== undefined && account.isConsumer !== true;
}

function activityOf(request: DumpRequest | undefined): string {
  if (request === undefined) return 'queries';
  const { consumer, serverId } = request;
  return consumer === undefined ? `replica ${serverId}` : `consumer ${consumer}`.trim();
}
