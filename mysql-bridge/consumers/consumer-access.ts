import type { CertificateNames } from '../../base/certificate-names.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { InternalAccount } from '../server/mysql-server.ts';
import type { ConsumerGrants } from './grants.ts';
import type { WayBack } from './way-back.ts';

// Who a consumer is, and the rules by which it gets in and may stay.

export type ConsumerPort = 'binlog' | 'grpc';

/** A client that wants to log in, with the facts of its real connection. */
export interface ConsumerCaller extends InternalAccount {
  readonly origin: { readonly address: string; readonly port: number };
  /** Null without TLS. The certificate is null unless the client has shown a valid one. */
  readonly tls: { readonly certificate: CertificateNames | null } | null;
}

export interface UserAtHost {
  readonly user: string;
  readonly host: string;
}

/** A fact about an account or a role, its holder. */
export type ReadRight = readonly [
  user: string,
  host: string,
  kind: ReadRightKind,
  first: string,
  second: string,
];

/**
 * - `account`: the holder exists.
 * - `select`: it may read a schema and a table, each of which is empty for all.
 * - `role`: it has the role with that user and host.
 * - `restricted`: a partial revoke takes that schema out of its global SELECT.
 */
type ReadRightKind = 'account' | 'select' | 'role' | 'restricted';

export interface AccountRights {
  readonly account: UserAtHost;
  /** Those of the account, and of all roles that it has directly or through other roles. */
  readonly rights: readonly ReadRight[];
  /** The active roles in `mandatory_roles`, and the time since which the primary has that value. */
  readonly mandatory: { readonly roles: readonly UserAtHost[]; readonly sinceMs: number };
}

/** The account that MySQL chose at a login, and the roles that it activated. */
export interface ConsumerIdentity extends UserAtHost {
  readonly roles: readonly UserAtHost[];
}

export interface OpenAccess extends ConsumerGrants {
  readonly kind: 'open';
  /** A digest for each of the account's passwords. It also covers the REQUIRE clause. */
  readonly credentials: readonly string[];
  /** The server has `lower_case_table_names`. */
  readonly isLowerCase: boolean;
  /** The rights behind `scope`. A primary of version 0.7.0 does not send them. */
  readonly rights?: AccountRights;
  /** Only the account of an old server has it, after a cutover. */
  readonly wayBack?: WayBack | undefined;
}

/** What the primary says about an identity now. */
export type ConsumerAccess = OpenAccess | { readonly kind: 'dropped' | 'locked' | 'role-lost' };

export interface AdmittedAccount {
  readonly kind: 'admitted';
  readonly identity: ConsumerIdentity;
  readonly access: OpenAccess;
}

/** Why a consumer does not get in, or has to leave. Only after `try-again` can a retry help. */
export interface ConsumerRefusal {
  readonly kind: 'wrong-password' | 'closed-account' | 'no-privilege' | 'try-again';
  readonly reason: string;
}

export type ConsumerVerdict = AdmittedAccount | ConsumerRefusal;

/** A stream goes on for this long without word from a primary, which covers a failover. */
export const unconfirmedMsMax: number = scaledDeadline(15_000);
export const unconfirmed: ConsumerRefusal = {
  kind: 'try-again',
  reason: 'no primary confirms that the account still has access; use another node',
};

/** The binlog has all rows. gRPC filters them, so a weaker privilege is enough there. */
const sufficientPrivileges: Readonly<Record<ConsumerPort, readonly string[]>> = {
  binlog: ['REPLICATION SLAVE'],
  grpc: ['REPLICATION CLIENT', 'REPLICATION SLAVE'],
};

/** Decides whether a consumer may read. `before` is its access so far, and is absent at a login. */
export function classifyAccess(
  consumer: {
    readonly port: ConsumerPort;
    readonly identity: ConsumerIdentity;
    readonly before?: OpenAccess;
  },
  access: ConsumerAccess,
): ConsumerVerdict {
  const { port, identity, before } = consumer;
  const account = `the account '${identity.user}'@'${identity.host}'`;
  if (access.kind === 'role-lost')
    return { kind: 'try-again', reason: `${account} has lost a role; log in again` };
  if (access.kind !== 'open')
    return { kind: 'closed-account', reason: `${account} was ${access.kind}` };
  const sufficient = sufficientPrivileges[port];
  if (!sufficient.some((privilege) => access.globalPrivileges.includes(privilege))) {
    const reason = `${account} needs the privilege ${sufficient.join(' or ')}`;
    return { kind: 'no-privilege', reason };
  }
  if (before?.credentials.some((digest) => !access.credentials.includes(digest))) {
    const reason = `the password or the REQUIRE clause of ${account} has changed; log in again`;
    return { kind: 'try-again', reason };
  }
  return { kind: 'admitted', identity, access };
}
