import { assert } from '../../../base/assert.ts';
import type { Clock } from '../../../base/clock.ts';
import type { WayBack } from '../../../mysql-bridge/consumers/way-back.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { SourcePosition } from '../core/source-position.ts';
import type { Follower } from '../follow/follower.ts';
import type { OldServer } from '../old-server.ts';
import { raiseCounters } from './counters.ts';
import type { CutoverOutlook } from './cutover-outlook.ts';
import type { MoveDetails } from './move-record.ts';
import { shortenNetTimeout } from './net-timeout.ts';
import type { OtherWriters } from './other-writers.ts';
import type { MoveActions } from './recorded-actions.ts';
import { checkFenced, fenceSource } from './source-fence.ts';
import { checkReplicaIsCurrent } from './source-state.ts';
import { executedGtids, type RunSql } from './sql.ts';
import { prepareWayBack, startWayBack, type WayBackSsl } from './way-back-channel.ts';

export interface CutoverParts extends Pick<MoveDetails, 'sourceFence' | 'wayBack' | 'netTimeout'> {
  readonly server: OldServer;
  readonly outlook: Pick<CutoverOutlook, 'source' | 'binlogPorts'>;
  readonly wayBackSsl?: WayBackSsl | undefined;
  readonly dialect?: WayBack['dialect'];
  readonly follower: Follower;
  readonly writers: Pick<OtherWriters, 'check'>;
  /** Rejects if the source's accounts or settings are not those that the cluster has got. */
  readonly checkUnchanged: (source: RunSql) => Promise<void>;
  readonly clock: Clock;
  /** Applies the source's binlog up to this position, or rejects. */
  readonly applyUntil: (end: SourcePosition, signal: AbortSignal) => Promise<void>;
}

/** A source without a fence counts as stopped if nothing imported changes for this long. */
const quietMs = 2000;
const stillWritten = 'the source still takes writes';

/** The actions of a cutover before its decision. */
export function cutoverActions(parts: CutoverParts): MoveActions {
  const { server, outlook, follower, sourceFence, wayBack, clock } = parts;
  let end: SourcePosition | undefined;
  let quietUntilMs = 0;
  let monitor: WayBack['monitor'] | undefined;
  let clusterGtids = new GtidSet();
  const common: MoveActions = {
    ...(sourceFence !== null && {
      'fence-source': ({ source }) => fenceSource(source, sourceFence),
    }),
    'catch-up': async (_, signal) => {
      end = await server.binlogPlace();
      quietUntilMs = clock.monotonicMs() + quietMs;
      await parts.applyUntil(end, signal);
    },
    'raise-counters': ({ source, cluster }) => raiseCounters(source, cluster, follower.schemas),
    'check-accounts': ({ source }) => parts.checkUnchanged(source),
    'check-other-writers': async ({ cluster }, signal) => {
      clusterGtids = await executedGtids(cluster);
      await parts.writers.check(clusterGtids, signal);
    },
  };
  if (wayBack === null)
    return {
      ...common,
      'confirm-fence': async ({ source }, signal) => {
        if (sourceFence === null)
          await clock.delay(Math.max(0, quietUntilMs - clock.monotonicMs()), { signal });
        else await checkFenced(source);
        await checkReplicaIsCurrent(source, outlook.source);
        // The binlog may grow: managed services write heartbeats, and other schemas may be in use.
        const { changes } = follower;
        await parts.applyUntil(await server.binlogPlace(), signal);
        if (follower.changes !== changes) throw new Error(stillWritten);
      },
    };
  return {
    ...common,
    'prepare-way-back': async (sides) => {
      if (parts.netTimeout) await shortenNetTimeout(sides.source, parts.netTimeout);
      monitor = await prepareWayBack(sides, server.address, outlook.binlogPorts, parts.wayBackSsl);
    },
    // This also confirms the fence, by GTIDs, because the way back makes the source's binlog grow.
    'start-way-back': async (sides) => {
      assert(monitor !== undefined, 'the way back is prepared before it is started');
      const sourceGtids = String(await executedGtids(sides.source));
      const { file, position } = await server.binlogPlace();
      if (file !== end?.file || position !== end.position) throw new Error(stillWritten);
      await startWayBack(sides, {
        schemas: wayBack,
        dialect: parts.dialect,
        sourceGtids,
        clusterGtids: String(clusterGtids),
        monitor,
      });
    },
  };
}
