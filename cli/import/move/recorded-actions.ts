import { messageOf } from '../../../base/errors.ts';
import type { MoveAction } from '../core/cutover-steps.ts';
import { ImportRecord } from '../import-record.ts';
import { openCluster } from './cluster-fence.ts';
import { setEvents } from './events.ts';
import type { MoveDetails, MoveRecord } from './move-record.ts';
import { restoreNetTimeout } from './net-timeout.ts';
import { isFenced, openSource } from './source-fence.ts';
import type { RunSql } from './sql.ts';
import {
  type BothSides,
  dropMonitor,
  dropWayBackAccount,
  removeChannel,
  unlogged,
} from './way-back-channel.ts';

/** An action that is absent does not apply to this move. */
export type MoveActions = Partial<
  Record<MoveAction, (sides: BothSides, signal: AbortSignal) => Promise<void>>
>;

/** The actions that need only the record, so that any command can complete or undo an attempt. */
export function recordedActions(
  { phase, details }: MoveRecord,
  print: (line: string) => void,
): MoveActions {
  const { clusterFence, sourceFence, wayBack } = details;
  return {
    'open-cluster': async ({ cluster }) => {
      await openCluster(cluster, clusterFence);
      await handOver(cluster, details);
    },
    ...(sourceFence !== null && {
      'open-source': async ({ source }) => {
        const isReturn = phase === 'returning';
        await openSource(source, {
          ...sourceFence,
          wasReadOnly: sourceFence.wasReadOnly && !isReturn,
        });
        // A replica disables the events that were created or altered in the cluster.
        for (const event of isReturn ? clusterFence.events : [])
          await setEvents(source, [event], 'ENABLE').catch((thrown) =>
            print(`Enable the event ${event} at the source yourself: ${messageOf(thrown)}`),
          );
      },
    }),
    ...(wayBack !== null && {
      'remove-channel': async ({ source }) => {
        await removeChannel(source);
        if (details.netTimeout) await restoreNetTimeout(source, details.netTimeout);
      },
      'drop-account': async ({ source, cluster }) => {
        if (!(await isFenced(source))) await unlogged(source, () => dropMonitor(source));
        await dropWayBackAccount(cluster);
      },
    }),
  };
}

/** From now on, no import takes the schemas for the leftovers of an unfinished one. */
export async function handOver(run: RunSql, { imported }: MoveDetails): Promise<void> {
  const record = new ImportRecord({ run });
  await record.read();
  if (record.schemas.some(({ name }) => imported.schemas.includes(name)))
    await record.end(imported.schemas, imported.accounts);
}
