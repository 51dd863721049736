import { rm } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { precondition } from '../../base/precondition.ts';
import type { AuditLog } from '../../node/audit/audit-log.ts';
import type { BootstrapBackup } from '../../node/cluster/declared/bootstrap.ts';
import { awaitSafeDiscard } from '../../node/cluster/declared/discard.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import type { OwnProblem } from '../../node/cluster/status/problems.ts';
import type { EventTimeline } from '../../node/cluster/timeline/timeline.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { withCurrentMembers } from '../../node/config/members-file.ts';
import { startDegradedMode } from '../../node/degraded-mode.ts';
import { hasSpaceToStart, readIdentity } from '../../node/directory/data-directory.ts';
import { discardData } from '../../node/directory/discard-data.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { freeSpaceForStart } from '../../node/directory/start-space.ts';
import { Lifetime } from '../../node/lifetime.ts';
import type { ControlPlane } from '../../node/shell.ts';
import { readOnlyWorld } from '../../node/system-world.ts';
import { extraOptions } from '../../node/wiring/server-options.ts';
import { locateMySql } from '../find-mysql/locate-mysql.ts';
import type { Terminal } from '../text/terminal.ts';

// The work of the process in degraded mode, between two runs of its node.

export interface OfflineNode {
  readonly config: NodeConfig;
  readonly configFile: string;
  readonly timeline: EventTimeline;
  readonly audit: AuditLog | undefined;
  /** The least time before a node that has failed runs again. */
  readonly pauseMs: number;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly logger: Logger;
}

const spacePollMs = 1000;

export async function waitForSpace(node: OfflineNode, message: string): Promise<void> {
  const { config, logger, signal } = node;
  logger.error('node-waits', { code: 'DISK_FULL', message });
  await inDegradedMode(
    node,
    () => ({ code: 'disk-full', text: message }),
    async () => {
      await pause(node, node.pauseMs);
      await freeSpaceForStart(config.dataDirectory, extraOptions(config));
      while (!signal.aborted && !hasSpaceToStart(config.dataDirectory))
        await pause(node, spacePollMs);
    },
  );
  if (!signal.aborted) logger.info('node-goes-on');
}

/** Discards the data of a node whose log is damaged, if the others can soon do without it. */
export async function discardIfSafe(node: OfflineNode, message: string): Promise<void> {
  const { config, clock, logger, signal } = node;
  logger.error('log-damaged', { code: 'LOG_STORE_CORRUPT', message });
  const text =
    'its Raft log is damaged. It keeps its data until the other nodes have a primary and a healthy majority';
  await inDegradedMode(
    node,
    () => ({ code: 'log-damaged', text }),
    async ({ peers }) => {
      await pause(node, node.pauseMs);
      if (!(await awaitSafeDiscard(peers, clock, signal))) return;
      precondition(isOwnDirectory(config), 'the data directory belongs to this node');
      logger.warn('data-discarded', { reason: 'its Raft log is damaged' });
      await discardData(config.dataDirectory);
    },
  );
}

/** Makes this empty node the first of a new cluster. Returns why that has failed, or null. */
export async function restoreFirstNode(
  node: OfflineNode,
  backup: BootstrapBackup,
): Promise<string | null> {
  const { config, clock, logger, signal } = node;
  const task = `it restores ${backup.target}`;
  let text = task;
  const terminal: Terminal = {
    hasColours: false,
    line: (message) => logger.info('bootstrap-restoring', { message }),
    progress: (label, share) => {
      text = `${task}: ${label}, ${Math.floor(100 * share)}%`;
    },
  };
  const shell = {
    terminal,
    clock,
    findMySql: () => locateMySql(config.mysql.mysqld, { logger, terminal }),
  };
  try {
    await inDegradedMode(
      node,
      () => ({ code: 'restoring', text }),
      async ({ peers }) => {
        const { planBootstrapRestore } = await import('../restore/bootstrap-restore.ts');
        const restore = await planBootstrapRestore(backup, node, shell);
        const hasLog = reachedOf(await peers.status()).some(({ raft }) => raft.lastIndex > 0);
        precondition(!hasLog, 'all members are empty');
        precondition(isOwnDirectory(config), 'the data directory belongs to this node');
        await discardData(config.dataDirectory, async () => {
          // A restore refuses the directory of a node, and claims it again when it is done.
          await rm(dataPath(config.dataDirectory, 'identity'));
          await restore(signal);
        });
      },
    );
    return null;
  } catch (thrown) {
    const failure = { code: codeOf(thrown) ?? 'INTERNAL', message: messageOf(thrown) };
    logger.error('bootstrap-failed', failure);
    return `${config.node} could not restore the backup: ${failure.code}: ${failure.message}`;
  }
}

async function inDegradedMode(
  node: OfflineNode,
  problem: () => OwnProblem,
  work: (control: ControlPlane) => Promise<void>,
): Promise<void> {
  const lifetime = new Lifetime(node.logger);
  const config = withCurrentMembers(node.config);
  try {
    await work(
      await startDegradedMode(
        { ...node, config, world: readOnlyWorld(node.clock), problem },
        lifetime,
      ),
    );
  } finally {
    await lifetime.close({ skipHandover: true, isBroken: false });
  }
}

function pause({ clock, signal }: OfflineNode, ms: number): Promise<void> {
  return clock.delay(ms, { signal }).catch(() => undefined);
}

/** Another volume may have been mounted there while the node waited. */
function isOwnDirectory({ clusterId, dataDirectory, node }: OfflineNode['config']): boolean {
  const found = readIdentity(dataDirectory);
  return found?.clusterId === clusterId && found.node === node;
}
