import type { AuditBatch } from '../base/audit-record.ts';
import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import type { Logger } from '../base/logger.ts';
import type { NodeCredentials } from '../base/node-tls.ts';
import type { ListenAddress } from '../base/port-listener.ts';
import type { Signer } from '../base/x509.ts';
import type { Account } from '../mysql-bridge/formats/protocol/account-hosts.ts';
import type {
  DefinitionQuestion,
  NumberingQuestion,
} from '../mysql-bridge/formats/protocol/definition-question.ts';
import type { ReadSamples } from '../mysql-bridge/formats/protocol/sampled-read.ts';
import type {
  CommitQuestion,
  CommitVerdict,
} from '../mysql-bridge/replication/ledger/commit-search.ts';
import type { ServerHoldings } from '../mysql-bridge/server/sessions/session-holdings.ts';
import type { Confirming } from './core/transaction-steps.ts';
import type { AdmissionBackend, ProxyHost } from './proxy-api.ts';

/** The listeners of a node, in the order of their counters in shared memory. */
export const portNames = ['readWrite', 'readOnly', 'forwardReadWrite', 'forwardReadOnly'] as const;
export type PortName = (typeof portNames)[number];

/** The limits that keep clients from exhausting a node's resources (HAZARDS H31, S6). */
export interface ProxyLimits {
  /**
   * The sessions of one port, including waiting ones. Further clients get `Too many connections`.
   */
  readonly sessionsMax: number;
  /** The maximum size of a packet before the login is complete. */
  readonly preAuthPacketBytesMax: number;
  /** Reading from a client pauses while more pipelined bytes than this are queued. */
  readonly queuedBytesMax: number;
  /** Reading from the server pauses while this many bytes wait for leadership to be confirmed. */
  readonly heldBytesMax: number;
  /**
   * The time from the greeting to the end of the login. It is below MySQL's `connect_timeout` of 10
   * s.
   */
  readonly loginTimeoutMs: number;
  /** The server may delay a login by this much more. Its `connect_timeout` ends silent clients. */
  readonly loginDelayMs: number;
  /** How long a session may be idle. With 0, only the server's `wait_timeout` applies. */
  readonly idleTimeoutMs: number;
  /** How long a new session waits for a server. */
  readonly failoverWaitMs: number;
  /** A forwarded session ends when the node at its other end has been silent for this long. */
  readonly linkSilenceMs: number;
  /** A larger table may not be rebuilt or indexed by one statement. Null: no limit. */
  readonly alterTableBytesMax: number | null;
}

export const defaultProxyLimits: ProxyLimits = {
  sessionsMax: 2000,
  preAuthPacketBytesMax: 64 * 1024,
  queuedBytesMax: 64 * 1024,
  heldBytesMax: 64 * 1024,
  loginTimeoutMs: 9_000,
  loginDelayMs: 0,
  idleTimeoutMs: 0,
  failoverWaitMs: 10_000,
  linkSilenceMs: scaledDeadline(15_000),
  alterTableBytesMax: null,
};

/**
 * How leadership is confirmed before a response leaves. `read-index`: by a quorum round begun after
 * the command arrived. `lease`: by a leader lease where one is valid, which trusts the drift of
 * clocks (Raft thesis §6.4.1).
 */
export type ReadMode = 'read-index' | 'lease';

/** Accounts by user name. */
export type AccountList = readonly string[] | 'all';

/** The accounts whose transactions are not confirmed in the usual way. */
export interface ConfirmationLists {
  /** Leadership is confirmed only at the end of a transaction. This list takes precedence. */
  readonly confirmedOnce?: AccountList | undefined;
  /** Leadership is confirmed for every statement. */
  readonly confirmedEach?: AccountList | undefined;
}

export function confirmingOf(user: string, lists: ConfirmationLists): Confirming {
  const { confirmedOnce = [], confirmedEach = [] } = lists;
  if (confirmedOnce === 'all' || confirmedOnce.includes(user)) return 'once';
  return confirmedEach === 'all' || confirmedEach.includes(user) ? 'each' : 'snapshot';
}

/** A certificate followed by its chain, and its private key, as PEM. */
export interface TlsIdentity {
  readonly certificate: string;
  readonly key: string;
  /** The CA certificates for client certificates, as PEM. Without them, none is requested. */
  readonly clientAuthorities?: string;
}

/** The certificates with which the proxy and the local server authenticate each other. */
export interface ServerTrust {
  /** The certificate of a CA that has signed only the server's certificate, as PEM. */
  readonly authority: string;
  /** The only CA whose client certificates the server accepts. */
  readonly clientAuthority: Signer;
}

/** The certificates that a node presents to clients and to other nodes. */
export interface ProxyCertificates {
  /** Null: clients get no TLS. */
  readonly tls: TlsIdentity | null;
  readonly nodeCredentials: NodeCredentials;
}

export interface StatementCrashEvent {
  /**
   * `cut`: the connection to the local server ended while the statement ran. `ended`: the server
   * survived a statement that was suspected of crashing it.
   */
  readonly kind: 'cut' | 'ended';
  readonly digest: string;
  /** The server's id of the connection that was cut. */
  readonly connectionId?: number | null;
}

/** What the workers record in the audit log. */
export interface AuditSettings {
  readonly node: string;
  /** The accounts of which every statement is recorded. */
  readonly everyStatementOf: AccountList;
}

export interface ProxyAudit {
  readonly settings: AuditSettings;
  /** Must return at once. */
  write(worker: number, batch: AuditBatch): void;
}

export interface ProxyOptions extends ConfirmationLists {
  readonly addresses: Readonly<Record<PortName, ListenAddress>>;
  readonly host: ProxyHost;
  /**
   * Kills these connections of the local server, and ignores those that are gone. Called for
   * sessions that have ended while their statements still run.
   */
  readonly killConnections: (connectionIds: readonly number[]) => Promise<void>;
  /** Reads the local server's accounts of these users, and its anonymous accounts. */
  readonly readAccounts: (users: readonly string[]) => Promise<readonly Account[]>;
  /** Whether any account of the local server has a TLS requirement. */
  readonly hasTlsAccounts?: () => Promise<boolean>;
  /**
   * Whether the accounts stay as they are until the next call of `NodeProxy.forgetLogins`. No login
   * is remembered when this is left out.
   */
  readonly areAccountsSettled?: () => boolean;
  /** False if the local server is behind, and still has access that this user has lost. */
  readonly mayLogIn?: (user: string) => Promise<boolean>;
  /** The private RSA key with which the local server receives passwords, as PEM. */
  readonly readPasswordKey?: () => Promise<string | null>;
  /** Whether all copies of a table have their rows in one order. */
  readonly isOrdered?: (question: NumberingQuestion) => boolean;
  /** The local server's Unix socket, which leads to the accounts at `localhost`. */
  readonly serverSocket?: string | undefined;
  /** With a key, the proxy announces each client's address to the local server. */
  readonly addressKey?: string | undefined;
  /** Only clients with TLS may log in at the local server. */
  readonly requiresTls?: boolean;
  /** Searches this node's log, and never rejects. Without it such outcomes stay unknown. */
  readonly findCommit?: (question: CommitQuestion) => Promise<CommitVerdict>;
  /** Whether the committed log has this GTID set. Without it the server is believed. */
  readonly isCommitted?: (gtids: string) => Promise<boolean>;
  /**
   * Says why these definitions are refused, and what to do instead; null if they may run. They are
   * not reviewed when this is left out.
   */
  readonly reviewDefinitions?: (question: DefinitionQuestion) => Promise<string | null>;
  /** Accounts have no settings when this is left out. */
  readonly admission?: AdmissionBackend;
  /** Whether the drills in the settings of accounts take effect. */
  readonly allowsDrills?: boolean;
  /** Reads the locks and other resources of sessions. Without them, no session can move. */
  readonly readHoldings?: () => Promise<ServerHoldings | null>;
  /** Receives the reports of sessions about statements that may crash servers. */
  readonly onStatement?: (event: StatementCrashEvent) => void;
  /** Receives the samples that `NodeProxy.sampleReads` has asked for. */
  readonly onReads?: (samples: ReadSamples) => void;
  /** Nothing is recorded when this is left out. */
  readonly audit?: ProxyAudit | undefined;
  /** Applications may use TLS. It is not offered when this is left out. */
  readonly tls?: TlsIdentity | null;
  /** Without it, accounts that ask for TLS are refused. */
  readonly serverTrust?: ServerTrust | null;
  /** The credentials for mutual TLS between nodes. */
  readonly nodeCredentials: NodeCredentials;
  /**
   * The passwords from the node's configuration, by user. These users can log in with any client,
   * even while the server's password cache is empty.
   */
  readonly passwords?: ReadonlyMap<string, string>;
  /**
   * Networks from which every connection of an application begins with a header of the PROXY
   * protocol.
   */
  readonly balancers?: readonly string[];
  readonly readMode: ReadMode;
  /** Threads that carry sessions. */
  readonly workers: number;
  readonly limits: ProxyLimits;
  /** The node's own accounts. The proxy refuses them, because MySQL sees every client as local. */
  readonly reservedUsers: readonly string[];
  /** The user of `accounts.administrator`, whose sessions may end those of others. */
  readonly administrator?: string | undefined;
  /** The `mysql.options` that may affect results. A session may set such a value again. */
  readonly serverSettings?: Readonly<Record<string, string>>;
  readonly clock: Clock;
  readonly logger: Logger;
}
