import { availableParallelism } from 'node:os';
import { z } from 'zod';
import { scaledDeadline } from '../../base/deadline.ts';
import { isHost } from '../../base/host.ts';
import { usableMemoryBytes } from '../../base/memory-limit.ts';
import { isNetwork } from '../../proxy/worker/networks.ts';
import { isNodeId } from '../../raft/core/types.ts';
import { defaultPriority } from '../cluster/status/rank.ts';
import { accountList, exactAccountList, userName } from './account-list.ts';
import { auditSchema } from './audit-schema.ts';
import { membersMax } from './member-issues.ts';

const proxyWorkersMax = 64;
/** Each worker has a heap of its own, and most of the memory must remain for MySQL. */
const memoryBytesPerWorker = 512 * 1024 * 1024;

/**
 * The default number of proxy threads. mysqld and the node's main thread need processors too, and
 * one thread with many sessions makes fewer system calls than two with half as many.
 */
export function proxyWorkersOf(processors: number, memoryBytes: number): number {
  const fitting = Math.min(processors / 2, memoryBytes / memoryBytesPerWorker, proxyWorkersMax);
  return Math.max(1, Math.floor(fitting));
}

export const tickMsMin = 5;
export const tickMsMax = 1000;

const port = z.int().min(1).max(65_535);
const host = z
  .string()
  .max(253)
  .refine(isHost, 'an IP address or a host name, without http://, port or brackets');
const nodeIdText = z.string().refine(isNodeId, 'lower-case letters, digits and dashes, at most 32');

export const memberSchema = z
  .strictObject({
    /** The node's permanent name. */
    id: nodeIdText,
    /** The address at which the other nodes reach it. */
    host,
    raftPort: port,
    adminPort: port,
    /** Receives the read-write sessions that other nodes forward while this one leads. */
    forwardReadWritePort: port,
    /** Receives the read-only sessions that other nodes forward while this one follows. */
    forwardReadOnlyPort: port,
  })
  .readonly();

/** One member of the cluster, equal on all nodes. */
export type MemberConfig = z.output<typeof memberSchema>;

const timingsSchema = z
  .strictObject({
    /** Length of a Raft tick. */
    tickMs: z.int().min(tickMsMin).max(tickMsMax).default(scaledDeadline(25)),
    heartbeatTicks: z.int().min(1).max(100).default(4),
    electionTicksMin: z.int().min(3).max(1000).default(20),
    electionTicksMax: z.int().min(4).max(2000).default(40),
  })
  .refine((timings) => timings.electionTicksMin > 2 * timings.heartbeatTicks, {
    path: ['electionTicksMin'],
    message:
      'must be more than twice heartbeatTicks: otherwise one lost heartbeat starts an election',
  })
  .refine((timings) => timings.electionTicksMax > timings.electionTicksMin, {
    path: ['electionTicksMax'],
    message: 'must be above electionTicksMin, or nodes start elections at the same moment',
  })
  .readonly();

const accountSchema = z
  .strictObject({ user: userName, passwordFile: z.string().min(1) })
  .readonly();

/** A user name, and the file with its password, which should have mode 600. */
export type AccountConfig = z.output<typeof accountSchema>;

type OptionValue = string | number | boolean;

/** As in my.cnf, a switch without a value is on. YAML also reads the word NULL as no value. */
function withValues(options: Record<string, OptionValue | null>): Record<string, OptionValue> {
  const implied = (name: string): string => (/secure.file.priv/i.test(name) ? 'NULL' : 'ON');
  return Object.fromEntries(
    Object.entries(options).map(([name, value]) => [name, value ?? implied(name)]),
  );
}

export const nodeSchema = z
  .strictObject({
    // These settings must be equal on all nodes. Every connection between nodes compares them.
    clusterId: z.string().regex(/^[A-Za-z0-9-]{8,64}$/, '8 to 64 letters, digits and dashes'),
    members: z.array(memberSchema).min(1).max(membersMax).readonly(),
    timings: timingsSchema.prefault({}),
    /**
     * `read-index` asks a quorum before each answer; `lease` trusts the leader's clock for a while.
     */
    reads: z.enum(['read-index', 'lease']).default('read-index'),

    /** Followers that commits do not wait for get their entries once per tick. */
    thrifty: z.boolean().default(true),

    /** `declared`: the cluster follows `members`. `manual`: commands change the members. */
    membership: z.enum(['manual', 'declared']).default('manual'),

    /** Members that vote and keep the log, and run no MySQL. */
    witnesses: z.array(nodeIdText).max(membersMax).readonly().default([]),

    // The remaining settings may differ between nodes.
    /** This node is not an initial member, and waits until it is added. */
    newcomer: z.boolean().default(false),
    node: z.string('the name of this node is needed, here or in BINRAFT_NODE').pipe(nodeIdText),
    dataDirectory: z.string().min(1),
    /** Of two equally healthy nodes, the one with the higher priority leads. */
    priority: z.int().min(0).max(100).default(defaultPriority),
    /** The failure domain of this node: its rack, site or availability zone. */
    zone: z
      .string()
      .regex(
        /^[A-Za-z0-9][\w.-]{0,31}$/,
        'at most 32 letters, digits, dots, dashes and underscores',
      )
      .nullable()
      .default(null),
    listen: z
      .strictObject({
        /** The address that all ports listen on. */
        host: host.default('127.0.0.1'),
        /** The ports for clients and operators listen on 127.0.0.1 too. */
        loopback: z.boolean().default(false),
        readWritePort: port,
        readOnlyPort: port,
        binlogPort: port,
        /** Null: the node serves no gRPC. */
        grpcPort: port.nullable().default(null),
      })
      .readonly(),
    mysql: z
      .strictObject({
        /** mysqld to run; empty finds one: on PATH, or one fetched earlier. */
        mysqld: z.string().default(''),
        /** Loopback only. */
        port,
        adminPort: port,
        /** A primary with empty time zone tables loads them from its machine, for all nodes. */
        timeZones: z.boolean().default(false),
        /** The server keeps all statistics that MySQL keeps by default. */
        statistics: z.boolean().default(false),
        /** MySQL sees the real addresses of clients. It should be equal on all nodes. */
        clientAddresses: z.boolean().default(false),
        /** The node copies the error log of MySQL into its own log. */
        logToStdout: z.boolean().default(false),
        /** Replicas repeat a sample of the primary's reads, so that their caches are warm. */
        warmReplicas: z.boolean().default(true),
        bufferPoolMiB: z.int().min(5).max(1_048_576).default(128),
        /** Null leaves the size of the redo log to MySQL. */
        redoLogMiB: z.int().min(8).max(131_072).nullable().default(null),
        /** Further mysqld options, by name. Those that safety depends on are refused. */
        options: z
          .record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()]))
          .transform(withValues)
          .readonly()
          .default({}),
        /** A mysqld that does not answer `SELECT 1` for this long counts as failed. */
        probeTimeoutMs: z.int().min(200).max(60_000).default(scaledDeadline(3000)),
        diskTimeoutMs: z.int().min(1000).max(600_000).default(scaledDeadline(5000)),
        /** How long a session on a replica may block replication. `ReaderHolds` has defaults. */
        readerHoldMs: z.int().min(0).max(86_400_000).nullable().default(null),
      })
      .readonly(),
    accounts: z
      .strictObject({
        /**
         * Shared secret of the cluster; the passwords nodes use among themselves are derived from
         * it.
         */
        clusterSecretFile: z.string().min(1),
        /**
         * Created by the first primary, for applications: all data and schema privileges, no
         * administrative ones.
         */
        app: accountSchema.nullable().default(null),
        /** The account for operators. It manages accounts and data, but not replication. */
        administrator: accountSchema.nullable().default(null),
        /** May read the binlog port: for stock replicas and mysqlbinlog. */
        binlog: accountSchema.nullable().default(null),
        /** Accounts made by SQL whose passwords the node may use, to move their sessions. */
        others: z.array(accountSchema).max(100).readonly().default([]),
      })
      .readonly(),
    admin: z
      .strictObject({
        /** The addresses from which the admin port may be read without a password. */
        openReads: z.enum(['everywhere', 'loopback']).default('loopback'),
      })
      .readonly()
      .prefault({}),
    /** A certificate for clients, instead of one from the cluster's own authority. */
    tls: z
      .strictObject({
        /** PEM, followed by the certificates that lead to its authority. */
        certificateFile: z.string().min(1),
        /** PEM. */
        keyFile: z.string().min(1),
      })
      .readonly()
      .nullable()
      .default(null),
    /** Further names in the certificate that clients see, such as that of a load balancer. */
    certificateNames: z.array(host).max(100).readonly().default([]),
    /** The CAs for client certificates, in PEM. Without it, clients are not asked for one. */
    clientAuthorityFile: z.string().min(1).nullable().default(null),
    /** The load balancers that may report their clients' addresses by the PROXY protocol. */
    proxyProtocol: z
      .strictObject({
        networks: z
          .array(z.string().refine(isNetwork, 'an IP address, or a network such as 10.0.0.0/24'))
          .max(1000)
          .readonly()
          .default([]),
      })
      .readonly()
      .prefault({}),
    proxy: z
      .strictObject({
        /** Threads that carry client traffic. */
        workers: z
          .int()
          .min(1)
          .max(proxyWorkersMax)
          .default(proxyWorkersOf(availableParallelism(), usableMemoryBytes())),
        sessionsMax: z.int().min(1).max(65_536).default(1000),
        /** A new connection waits this long for a primary before it gets an error. */
        failoverWaitMs: z.int().min(0).max(600_000).default(scaledDeadline(10_000)),
        loginTimeoutMs: z.int().min(100).max(600_000).default(9000),
        /** 0: idle sessions are left to mysqld's `wait_timeout`. */
        idleTimeoutMs: z.int().min(0).default(0),
        /** A replica that lags by more gets new read-only sessions only if no other can. */
        replicaLagMaxMs: z.int().min(1000).max(86_400_000).default(5000),
        /** A statement that would rebuild or index a larger table is refused. Null: no limit. */
        alterTableMaxMiB: z.int().min(1).max(1_073_741_824).nullable().default(null),
        /** Whether the drills in the settings of accounts take effect on this node's server. */
        allowDrills: z.boolean().default(false),
        /** Accounts whose transactions are confirmed only at their end, so no name is guessed. */
        confirmOnce: exactAccountList,
        /** Accounts whose transactions are confirmed with every statement. */
        confirmEveryStatement: accountList,
      })
      .readonly()
      .prefault({}),
    /** A transfer holds statements and waits for open transactions at most this long. */
    transferDeadlineMs: z.int().min(100).max(600_000).default(scaledDeadline(5000)),
    /** While this node is the primary, it slows commits for a best replica that is too slow. */
    flowControl: z
      .strictObject({
        /** The most that a failover should have to wait for a replica; 0 turns it off. */
        limitSeconds: z
          .int()
          .max(3600)
          .refine((seconds) => seconds === 0 || seconds >= 3, 'must be 0 (off), or from 3 to 3600')
          .default(5),
      })
      .readonly()
      .prefault({}),
    /** How this node ends its sessions when it is drained or stopped. */
    drain: z
      .strictObject({
        /** A primary that is stopped first waits this long for a replica that can take over. */
        successorWaitMs: z.int().min(0).max(86_400_000).default(600_000),
        /** It serves as usual for this long after `/ready` has begun to fail. */
        noticeMs: z.int().min(0).max(120_000).default(4000),
        /** Then open transactions get this long to finish. */
        deadlineMs: z.int().min(0).max(600_000).default(scaledDeadline(10_000)),
      })
      .readonly()
      .prefault({}),
    /** The background consistency check, which runs while this node is the primary. */
    check: z
      .strictObject({
        /** The share of the time that the check may run; 0 turns it off. */
        percent: z.number().min(0).max(100).default(2),
        /** The pause between two passes. */
        pauseMinutes: z.number().min(0.1).max(100_000).default(60),
        /** The work that is allowed on one day in UTC; null: `percent` of the day. */
        minutesPerDay: z.number().min(0.01).max(1440).nullable().default(null),
      })
      .readonly()
      .prefault({}),
    /** Snapshots of this node's MySQL, and the compaction of its Raft log. */
    snapshots: z
      .strictObject({
        /** The log is compacted when it has grown by this much; 0 turns compaction off. */
        everyLogMiB: z.int().min(0).max(1_073_741_824).default(1024),
        /** If this or `kept` is set, the node keeps standing snapshots, at most this old. */
        everyHours: z.number().min(0.001).max(100_000).nullable().default(null),
        kept: z.int().min(1).max(100).nullable().default(null),
        /** The most log that is kept for an absent member or reader; null: it follows the disk. */
        heldLogMiB: z.int().min(0).max(1_073_741_824).nullable().default(null),
        /** Where snapshots are written; null: in the data directory. */
        directory: z.string().regex(/^\//, 'an absolute path').nullable().default(null),
        mebibytesPerSecond: z.int().min(1).max(100_000).default(50),
      })
      .readonly()
      .prefault({}),
    /** A continuous backup. One of the nodes that have this setting runs it. */
    backup: z
      .strictObject({
        target: z
          .string()
          .max(200)
          .regex(/^(?:\/|s3:\/\/[^/])/, 'an absolute path, or s3://BUCKET/PREFIX'),
        /** The first line of this file encrypts the backup. */
        keyFile: z.string().min(1).nullable().default(null),
        /** Null keeps everything. */
        keepDays: z.int().min(1).max(100_000).nullable().default(null),
        /** The directory in which the backup is restored once a day; null: it is not proven. */
        proveIn: z.string().min(1).nullable().default(null),
        /** The restored server uses this loopback port and the next one. */
        provePort: port.max(65_534).default(7130),
      })
      .readonly()
      .nullable()
      .default(null),
    audit: auditSchema,
    logLevel: z.enum(['debug', 'info', 'warn', 'error']).default('info'),
  })
  .readonly();

/** A node's whole configuration, complete; after `readNodeConfig` its paths are absolute. */
export type NodeConfig = z.output<typeof nodeSchema>;
