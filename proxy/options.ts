import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { NodeCredentials } from '../base/node-tls.ts';
import type { Signer } from '../base/x509.ts';
import type {
  CommitQuestion,
  CommitVerdict,
} from '../mysql-bridge/replication/ledger/commit-search.ts';
import type { ServerHoldings } from '../mysql-bridge/replication/server/session-holdings.ts';
import type { Account } from './core/login/account-hosts.ts';
import type { Confirming } from './core/transaction-steps.ts';
import type { AdmissionBackend, ProxyHost } from './proxy-api.ts';

export interface ListenAddress {
  readonly host: string;
  /** 0: any free one; `NodeProxy.ports` tells which. */
  readonly port: number;
}

/** The listeners of a node, in the order of their counters in shared memory. */
export const portNames = ['readWrite', 'readOnly', 'forwardReadWrite', 'forwardReadOnly'] as const;
export type PortName = (typeof portNames)[number];

/** Everything has a maximum (HAZARDS H31, S6). */
export interface ProxyLimits {
  /** Sessions of one port, waiting ones included; the next one is told `Too many connections`. */
  readonly sessionsMax: number;
  /** Largest packet before the end of the log-in. */
  readonly preAuthPacketBytesMax: number;
  /** What a client may send ahead of a response before it is not read any more. */
  readonly queuedBytesMax: number;
  /**
   * What is kept of a response that waits for leadership to be confirmed, before the server is not
   * read any more.
   */
  readonly heldBytesMax: number;
  /**
   * From the greeting to the end of the log-in. Below the server's own `connect_timeout` of 10 s.
   */
  readonly loginTimeoutMs: number;
  /** Without a command; 0: as long as the server allows (`wait_timeout`). */
  readonly idleTimeoutMs: number;
  /** How long a new session waits for somebody to serve it. */
  readonly failoverWaitMs: number;
  /** A larger table may not be rebuilt or indexed by one statement. Null: no limit. */
  readonly alterTableBytesMax: number | null;
}

export const defaultProxyLimits: ProxyLimits = {
  sessionsMax: 2000,
  preAuthPacketBytesMax: 64 * 1024,
  queuedBytesMax: 64 * 1024,
  heldBytesMax: 64 * 1024,
  loginTimeoutMs: 9_000,
  idleTimeoutMs: 0,
  failoverWaitMs: 10_000,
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
  /** Only at their end. An account in both lists counts as in this one. */
  readonly confirmedOnce?: AccountList | undefined;
  /** With every statement. */
  readonly confirmedEach?: AccountList | undefined;
}

export function confirmingOf(user: string, lists: ConfirmationLists): Confirming {
  const { confirmedOnce = [], confirmedEach = [] } = lists;
  if (confirmedOnce === 'all' || confirmedOnce.includes(user)) return 'once';
  return confirmedEach === 'all' || confirmedEach.includes(user) ? 'each' : 'snapshot';
}

/** A certificate, with those that lead to its authority behind it, and its key; PEM. */
export interface TlsIdentity {
  readonly certificate: string;
  readonly key: string;
  /**
   * Certificates of the authorities that have signed those of clients; PEM. Clients are asked for
   * none when this is left out.
   */
  readonly clientAuthorities?: string;
}

/** How the proxy and the local server know each other. */
export interface ServerTrust {
  /** Certificate of the authority that has signed that of the server and no other; PEM. */
  readonly authority: string;
  /** The server takes certificates of clients that this one has signed, and no others. */
  readonly voucher: Signer;
}

/** What a node shows, to clients and to other nodes. Null: no TLS there. */
export interface ProxyCertificates {
  readonly tls: TlsIdentity | null;
  readonly nodeCredentials: NodeCredentials | null;
}

export interface StatementNews {
  /**
   * `cut`: the connection to the local server ended while it ran. `ended`: a server lived through
   * it, which was a suspect.
   */
  readonly kind: 'cut' | 'ended';
  readonly digest: string;
}

export interface ProxyOptions extends ConfirmationLists {
  readonly addresses: Readonly<Record<PortName, ListenAddress>>;
  readonly host: ProxyHost;
  /**
   * Ends these connections of the local server, as `KILL` does; a connection that is gone is no
   * error. Called when sessions of the read-only port must be gone before a promotion, and still
   * run something.
   */
  readonly killConnections: (connectionIds: readonly number[]) => Promise<void>;
  /** The accounts that the local server has of these users, and those without a name. */
  readonly readAccounts: (users: readonly string[]) => Promise<readonly Account[]>;
  /** The private RSA key with which the local server receives passwords, as PEM. */
  readonly readPasswordKey?: () => Promise<string | null>;
  /** The local server's Unix socket, which leads to the accounts at `localhost`. */
  readonly serverSocket?: string | undefined;
  /** Searches this node's log, and never rejects. Without it such outcomes stay unknown. */
  readonly findCommit?: (question: CommitQuestion) => Promise<CommitVerdict>;
  /** Accounts have no settings when this is left out. */
  readonly admission?: AdmissionBackend;
  /** Whether the drills in the settings of accounts take effect. */
  readonly allowsDrills?: boolean;
  /** Asks the local server. Sessions do not move in a switchover without an answer. */
  readonly readHoldings?: () => Promise<ServerHoldings | null>;
  /** What sessions tell of statements that may kill servers. Nobody listens when it is left out. */
  readonly onStatement?: (news: StatementNews) => void;
  /** Applications may use TLS. It is not offered when this is left out. */
  readonly tls?: TlsIdentity | null;
  /** Without it, accounts that ask for TLS are refused. */
  readonly serverTrust?: ServerTrust | null;
  /** By which nodes know each other; without it they forward sessions without TLS. */
  readonly nodeCredentials?: NodeCredentials | null;
  /**
   * Passwords by user, as the settings of the node have them. These users log in with any client at
   * a server that does not remember them yet.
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
  /**
   * Accounts of the node itself: nobody logs in with them through the proxy, as everybody comes
   * from loopback here.
   */
  readonly reservedUsers: readonly string[];
  /** The user of `accounts.administrator`, whose sessions may end those of others. */
  readonly administrator?: string | undefined;
  /** The `mysql.options` that are equal on all nodes. A session may set such a value again. */
  readonly serverSettings?: Readonly<Record<string, string>>;
  readonly clock: Clock;
  readonly logger: Logger;
}
