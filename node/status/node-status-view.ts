import type { Validity } from '../../base/x509.ts';
import type { VerificationStatus } from '../../mysql-bridge/consistency/verify/verification-status.ts';
import type { FlowControlStatus } from '../../mysql-bridge/replication/flow/flow-status.ts';
import type { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import type { Bridge, BridgeStatus } from '../../mysql-bridge/replication/role/bridge.ts';
import { writableTerm } from '../../mysql-bridge/replication/role/core/role-machine.ts';
import { isServerReady } from '../../mysql-bridge/replication/role/core/role-servers.ts';
import type { RoleState } from '../../mysql-bridge/replication/role/core/role-types.ts';
import type { Freshness } from '../../mysql-bridge/replication/role/freshness.ts';
import type { MySqlServer } from '../../mysql-bridge/server/mysql-server.ts';
import type { WarmthStatus } from '../../mysql-bridge/server-state/warming/core/warmth.ts';
import type { SnapshotStatus } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { NodeProxy } from '../../proxy/index.ts';
import type { Member } from '../../raft/core/membership.ts';
import type { Raft, RaftStatus } from '../../raft/raft-api.ts';
import { type DatabaseMove, moveFault } from '../cluster/status/move-status.ts';
import type {
  CheckStatus,
  DiskStatus,
  MySqlStatus,
  NodeStatus,
  PeerRefusal,
  SpaceStatus,
  WritesSeen,
  ZoneStatus,
} from '../cluster/status/node-status.ts';
import { entriesToApply } from '../cluster/status/server-progress.ts';
import type { SuspectStatement } from '../cluster/status/suspect-statement.ts';
import type { MemberConfig, NodeConfig } from '../config/config-schema.ts';
import { loginSettings } from '../config/login-settings.ts';
import { recordedOptions } from '../config/recorded-options.ts';
import { sharedOptions } from '../config/shared-options.ts';
import { accountProblems } from './account-problems.ts';
import { certificateProblems } from './certificate-problems.ts';
import { ownProblems } from './own-problems.ts';

export interface StatusFacts {
  /** The fields that every kind of node reports. */
  readonly common: Omit<NodeStatus, 'mysql' | 'raft'>;
  readonly config: NodeConfig;
  readonly raft: Raft;
  readonly bridge: Bridge;
  readonly freshness: Pick<Freshness, 'hasCaughtUp' | 'lagMs' | 'overdueMs'>;
  readonly flowControl: FlowControlStatus;
  readonly warmth: WarmthStatus | null;
  readonly move: DatabaseMove | null;
  readonly zones: readonly ZoneStatus[];
  readonly proxy: Pick<NodeProxy, 'accounts' | 'fullPorts'>;
  readonly ledger: TransactionLedger;
  readonly server: MySqlServer;
  /** The version of MySQL. */
  readonly version: string;
  readonly check: CheckStatus;
  readonly verification: VerificationStatus;
  readonly lostAccounts: string | null;
  readonly refusedForms: readonly string[];
  readonly disk: DiskStatus | null;
  readonly space: SpaceStatus;
  readonly snapshots: SnapshotStatus;
  readonly refusedStatements: readonly SuspectStatement[];
  readonly refusals: readonly PeerRefusal[];
  readonly movedPeers?: NodeStatus['movedPeers'];
  /** Whether links between nodes must use TLS. */
  readonly writes: WritesSeen;
  readonly secretProblem: string | null;
  readonly certificate: Validity | null;
  readonly passwordFaults: readonly string[];
  readonly nowMs: number;
}

/** The status of a node with MySQL, put together from its parts. */
export function nodeStatus(facts: StatusFacts): NodeStatus {
  const { config, raft } = facts;
  const { status: accounts, faults } = facts.proxy.accounts;
  const stall = facts.move && moveFault(facts.move);
  const { grpcPort: grpc } = config.listen;
  return {
    ...facts.common,
    ports: { ...facts.common.ports, ...(grpc !== null && { grpc }) },
    raft: withAddresses(raft.status, config.members),
    mysql: mysqlStatus(facts),
    problems: ownProblems(
      {
        ...facts.bridge.status,
        missingAccount: missingAccount(facts.bridge.status),
        lostAccounts: facts.lostAccounts,
        refusedForms: facts.refusedForms,
        overdueMs: facts.freshness.overdueMs,
        secretProblem: facts.secretProblem,
        passwordFaults: [...facts.passwordFaults, ...outdatedFiles(facts.bridge.status)],
        snapshots: facts.snapshots,
        verification: facts.verification,
        isSeeding: raft.status.installingIndex !== null,
        waitsFor: raft.status.waitsFor,
        disk: facts.disk,
        space: facts.space,
      },
      facts.nowMs,
    ).concat(
      // Every query fails while the server hangs, which is a problem of its own.
      facts.common.problems.filter(
        ({ code }) => code !== 'housekeeping' || facts.bridge.condition.fault?.kind !== 'no-answer',
      ),
      accountProblems({
        accounts,
        faults,
        fullPorts: facts.proxy.fullPorts,
        sessionsMax: config.proxy.sessionsMax,
        isPrimary: facts.bridge.state.kind === 'primary',
      }),
      certificateProblems(facts.certificate, facts.nowMs),
      stall === null ? [] : { code: 'move-stalled', text: stall },
    ),
    accounts,
    refusals: facts.refusals,
    ...(facts.movedPeers && { movedPeers: facts.movedPeers }),
    sharedOptions: sharedOptions(config.mysql.options),
    recordedOptions: recordedOptions(config.mysql.options),
    ...(facts.certificate && { certificateExpiresMs: facts.certificate.untilMs }),
    loginSettings: loginSettings(config),
    refusedStatements: facts.refusedStatements,
    writes: facts.writes,
    disk: facts.disk,
    space: facts.space,
    check: facts.check,
    flowControl: facts.flowControl,
    ...(facts.warmth && { warmth: facts.warmth }),
    move: facts.move,
    zones: facts.zones,
    verification: facts.verification,
    snapshots: facts.snapshots,
  };
}

/** The log has no address for the members that a cluster began with: `node.yaml` has them. */
export function withAddresses(
  status: RaftStatus,
  configuredMembers: readonly MemberConfig[],
): RaftStatus {
  const placed = (member: Member): Member => {
    const configured = configuredMembers.find(({ id }) => id === member.id);
    return configured
      ? { ...member, address: { host: configured.host, port: configured.raftPort } }
      : member;
  };
  const { incoming, outgoing } = status.membership;
  // Only the proxy needs the incarnations and the silent peers.
  const { incarnation: _own, silentPeers: _silent, ...shown } = status;
  return {
    ...shown,
    peers: status.peers.map(({ trustedIncarnation: _trusted, ...peer }) => peer),
    membership: { incoming: incoming.map(placed), outgoing: outgoing.map(placed) },
  };
}

/**
 * Why applications may be unable to log in; null if nothing suggests it. Each new primary checks
 * the accounts, which is harmless: only the first primary of a cluster has yet to create them.
 */
export function missingAccount(
  status: Pick<BridgeStatus, 'appAccountFault' | 'isAppAccountReady' | 'isFirstPrimary' | 'state'>,
): string | null {
  if (status.state.kind !== 'primary') return null;
  if (status.appAccountFault !== null)
    return `the accounts of node.yaml could not be created or updated: ${status.appAccountFault}`;
  const isAwaited = status.isFirstPrimary && !status.isAppAccountReady;
  return isAwaited ? 'the account for applications is not there yet' : null;
}

function spaceObstacle({ bridge, space }: StatusFacts): string | null {
  if (bridge.state.kind !== 'primary' || !space.refusesWrites) return null;
  return space.level === 'full' ? 'its disk is full' : 'the disks of too many other nodes are full';
}

function outdatedFiles({ outdatedUsers = [] }: BridgeStatus): readonly string[] {
  return outdatedUsers.map(
    (user) =>
      `its password file for ${user} is not applied, because it has a former password, or is older than the account's password`,
  );
}

function mysqlStatus(facts: StatusFacts): MySqlStatus {
  const { bridge, ledger, server, raft, version } = facts;
  const { lagMs, hasCaughtUp } = facts.freshness;
  const status = bridge.status;
  const { activity } = server;
  const crash = status.lastCrash;
  const copy = isServerReady(status.state.kind) ? null : facts.snapshots.fetching;
  const complaints = [...status.complaints];
  const missing = missingAccount(status);
  if (missing !== null && !status.isAppAccountReady) complaints.push(missing);
  if (raft.status.isRemoved) {
    complaints.push('this node was removed from the cluster and serves nobody');
  }
  // A server with these faults still serves what it can, and may be the only one.
  const faults = [status.repair.damage, status.repeatedCrashes].filter((fault) => fault !== null);
  const all = [...complaints, ...faults];
  return {
    role: status.isStopping ? 'stopping' : status.state.kind,
    reason: status.reason,
    since: new Date(status.sinceMs).toISOString(),
    health: status.isStopping ? 'down' : healthOf({ ...status, lagMs }, all, raft.status),
    complaints: all,
    isSuspect: status.mayBeDamaged,
    dataState: status.dataState,
    isUnwell: status.condition.isUnwell,
    canServe: !status.isStopping && canServe(status, complaints, raft.status),
    writeObstacle: status.writeObstacle ?? spaceObstacle(facts),
    standstill: status.replicationStop,
    rebuild: status.rebuild,
    repair: status.repair,
    version,
    pid: server.pid,
    ...(activity && { activity }),
    gtidExecuted: status.gtidExecuted,
    appliedIndex: status.appliedIndex,
    entriesBehind: entriesToApply(raft.status, status.appliedIndex, copy?.index),
    lagSeconds: lagMs === null ? null : Math.floor(lagMs / 100) / 10,
    hasCaughtUp,
    logHash: ledger.logHash,
    logHashIndex: ledger.ledgerIndex,
    unackedTransactions: status.unackedTransactions,
    takeOverSeconds: Math.round(status.takeOverMs / 100) / 10,
    heldBy: status.heldBy,
    ...(crash && {
      lastCrash: {
        at: new Date(crash.atMs).toISOString(),
        reason: crash.reason,
        count: crash.count,
      },
    }),
  };
}

/**
 * A server that cannot write still serves reads, and all nodes may be in that state together. The
 * primary also serves during a switchover, which only delays statements. So does a replica that
 * applies the log while it waits for a reseed, because all replicas may wait for one.
 */
export function canServe(
  status: Parameters<typeof healthOf>[0] &
    Pick<BridgeStatus, 'condition'> &
    Partial<Pick<BridgeStatus, 'reseedNotice'>>,
  complaints: readonly string[],
  raft: Parameters<typeof healthOf>[2],
): boolean {
  const { fault } = status.condition;
  if (!isServerReady(status.state.kind) || fault?.kind === 'no-answer') return false;
  const term = writableTerm(status.state);
  const state: RoleState = term === null ? status.state : { kind: 'primary', term };
  const others = complaints.filter((one) => one !== fault?.reason && one !== status.reseedNotice);
  return healthOf({ ...status, state }, others, raft) === 'ok';
}

/**
 * `starting` is a state that ends by itself. A removed node is `down` instead, because it never
 * learns the commit index that its MySQL needs to start. A replica is `starting` until it knows its
 * lag, because it can get no readers before then.
 */
export function healthOf(
  {
    state,
    isAppAccountReady,
    lagMs,
  }: Pick<BridgeStatus, 'isAppAccountReady' | 'state'> & Partial<Pick<Freshness, 'lagMs'>>,
  complaints: readonly string[],
  raft: Pick<RaftStatus, 'leaderId' | 'isRemoved'>,
): MySqlStatus['health'] {
  switch (state.kind) {
    case 'primary':
    case 'replica':
      if (complaints.length > 0 || raft.leaderId === null) return 'degraded';
      return (state.kind === 'primary' ? isAppAccountReady : lagMs !== null) ? 'ok' : 'starting';
    case 'fencing':
    case 'backing-off':
    case 'condemning':
    case 'rebuilding':
      return 'down';
    default:
      return raft.isRemoved ? 'down' : 'starting';
  }
}
