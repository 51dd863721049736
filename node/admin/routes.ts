import type { AuditRecorder } from '../../base/audit-recorder.ts';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { FedLog } from '../backup/log-feed.ts';
import type { BackupLeases } from '../cluster/backup-leases.ts';
import type { BootstrapGate } from '../cluster/declared/bootstrap-gate.ts';
import type { EntryLender } from '../cluster/member-logs.ts';
import type { ClusterMonitor } from '../cluster/timeline/monitor.ts';
import { TopologyFeed, type TopologyFeedOptions } from '../cluster/topology-feed.ts';
import { backupLeaseRoute, checksumsRoute, forgetBackupRoute } from './backup-routes.ts';
import { type CheckHost, checkRoute, compareRoute, repairRoute } from './check-routes.ts';
import {
  type CloneHost,
  cloneRoute,
  logEntryRoute,
  logStartRoute,
  tunnelRoute,
} from './clone-routes.ts';
import {
  accessBytesMax,
  accessRoute,
  type ConsumerHost,
  endConsumerRoute,
} from './consumer-routes.ts';
import { drainRoute } from './drain-route.ts';
import { clusterHistoryRoute, historyRoute, samplesRoute } from './history-routes.ts';
import { backupRoute, logRoute } from './log-route.ts';
import {
  bootstrapRoute,
  exitReasonRoute,
  keepMarkedRoute,
  membersRoute,
  type OperationParts,
  restartRoute,
  statementsRoute,
  takeSnapshotRoute,
  transferRoute,
  warmRoute,
} from './operation-routes.ts';
import { pageFileRoute, pageRoute } from './page-routes.ts';
import { type DialledPeer, reachRoute } from './reach-route.ts';
import { type ReadLender, readsRoute } from './reads-route.ts';
import { readyRoute } from './ready-route.ts';
import { replayBytesMax, replayRoute } from './replay-route.ts';
import type { AdminAccess, RouteAccess } from './request-guard.ts';
import { type RetireOptions, retireRoute } from './retire-route.ts';
import type { Handler } from './route.ts';
import { type SnapshotLender, snapshotFilesRoute } from './snapshot-transfer.ts';
import { clusterRoute, metricsRoute, relayRoute } from './status-routes.ts';
import { watchRoute } from './watch-route.ts';

/** What the routes work with. A route whose optional part is absent does not exist on this node. */
export interface RouteParts extends OperationParts, RetireOptions {
  readonly self: string;
  readonly members: readonly (OperationParts['members'][number] | DialledPeer)[];
  readonly access: AdminAccess;
  /** Absent if the audit log is off. */
  readonly audit?: AuditRecorder | undefined;
  readonly bootstrap?: BootstrapGate | undefined;
  readonly consumers?: ConsumerHost | undefined;
  readonly comparison?: CheckHost | undefined;
  readonly snapshots?: (SnapshotLender & CloneHost) | undefined;
  readonly watch?: TopologyFeedOptions['watch'];
  readonly backups?: BackupLeases | undefined;
  readonly monitor?: ClusterMonitor | undefined;
  /** The Raft log, for backups. */
  readonly log?: FedLog | undefined;
  readonly entries?: EntryLender | undefined;
  readonly reads?: ReadLender | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export type AdminRoute = readonly [
  method: 'GET' | 'POST',
  path: string,
  access: RouteAccess,
  handler: Handler | undefined,
  bodyBytesMax?: number,
];

/** Enough for all the statements that a node remembers, each at its maximum length. */
const statementsBytesMax = 4 * 1024 * 1024;
/** Enough for the largest row that a repair copies, as SQL. */
const compareBytesMax = 16 * 1024 * 1024;

/** Every route of the admin port. docs/reference/admin-port.md describes them for users. */
export function adminRoutes(parts: RouteParts): readonly AdminRoute[] {
  const { local, peers, comparison, snapshots, backups, log, onRetire, clock, logger } = parts;
  const { bootstrap, consumers, monitor } = parts;
  return [
    ['GET', '/', 'public', pageRoute()],
    ['GET', '/page/:file', 'public', pageFileRoute()],
    ['GET', '/health', 'public', () => ({ status: 'alive' })],
    ['GET', '/ready', 'public', readyRoute(local, parts.members)],
    ['GET', '/metrics', 'public', metricsRoute(local, monitor, parts.audit)],
    ['GET', '/status', 'read', () => local.status()],
    ['GET', '/status/relay', 'node', relayRoute(peers)],
    ['GET', '/cluster', 'read', clusterRoute(peers, clock)],
    ['GET', '/watch', 'read', watchRoute(new TopologyFeed(parts), clock)],
    ['GET', '/latency', 'read', () => local.latency()],
    ['GET', '/cluster/latency', 'read', () => peers.latency()],
    ['GET', '/history', 'read', monitor && historyRoute(monitor)],
    ['GET', '/cluster/history', 'read', monitor && clusterHistoryRoute(monitor)],
    ['GET', '/cluster/samples', 'read', monitor && samplesRoute(monitor)],
    ['GET', '/reach', 'read', reachRoute(parts)],
    ['GET', '/sessions', 'administrator', () => local.sessions()],
    ['GET', '/cluster/sessions', 'administrator', () => peers.sessions()],
    ['GET', '/log', 'data', log && logRoute(log, clock)],
    ['GET', '/statements', 'node', async () => ({ suspects: await local.suspects() })],
    ['POST', '/transfer', 'administrator', transferRoute(parts)],
    ['POST', '/warm', 'administrator', warmRoute(parts)],
    ['POST', '/drain', 'administrator', drainRoute(parts, true)],
    ['POST', '/undrain', 'administrator', drainRoute(parts, false)],
    ['POST', '/sessions/end', 'administrator', endConsumerRoute(parts)],
    ['POST', '/members', 'administrator', membersRoute(parts)],
    ['POST', '/replay', 'administrator', replayRoute(parts), replayBytesMax],
    ['POST', '/finish-upgrade', 'administrator', () => parts.operations.finishUpgrade()],
    ['POST', '/restart', 'administrator', restartRoute(parts)],
    ['POST', '/snapshot', 'administrator', takeSnapshotRoute(parts)],
    ['POST', '/statements', 'administrator', statementsRoute(parts), statementsBytesMax],
    ['POST', '/check', 'administrator', comparison && checkRoute(comparison, logger)],
    ['POST', '/repair', 'administrator', comparison && repairRoute(comparison, logger)],
    ['POST', '/repair/marked', 'administrator', keepMarkedRoute(parts)],
    ['POST', '/backup', 'administrator', snapshots && backupRoute(snapshots)],
    ['POST', '/backup/lease', 'administrator', backups && backupLeaseRoute(backups, log)],
    ['POST', '/backup/forget', 'administrator', backups && forgetBackupRoute(backups)],
    ['POST', '/backup/checksums', 'administrator', comparison && checksumsRoute(comparison)],
    ['POST', '/access', 'node', consumers && accessRoute(consumers), accessBytesMax],
    ['POST', '/compare', 'node', comparison && compareRoute(comparison), compareBytesMax],
    ['POST', '/last-words', 'node', exitReasonRoute(parts)],
    ['POST', '/bootstrap', 'node', bootstrap && bootstrapRoute(bootstrap)],
    ['POST', '/retire', 'node', onRetire && retireRoute(local, onRetire)],
    ...copyRoutes(parts),
  ];
}

/** The routes that send a node's data to another node or to a backup. */
function copyRoutes(parts: RouteParts): readonly AdminRoute[] {
  const { entries, reads, snapshots, clock } = parts;
  return [
    ['GET', '/log/entry', 'node', entries && logEntryRoute(entries)],
    ['GET', '/log/start', 'node', snapshots && logStartRoute(snapshots)],
    ['GET', '/snapshot', 'data', snapshots && snapshotFilesRoute(snapshots, clock)],
    ['POST', '/clone', 'node', snapshots && cloneRoute(snapshots)],
    ['POST', '/clone/tunnel', 'node', snapshots && tunnelRoute(snapshots)],
    ['POST', '/reads', 'node', reads && readsRoute(reads, parts)],
  ];
}
