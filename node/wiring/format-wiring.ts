import type { Logger } from '../../base/logger.ts';
import { directoryFormats } from '../../base/new-formats.ts';
import type { LogStoreState } from '../../raft/log-store.ts';
import { FormatSwitch } from '../cluster/format-switch.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import type { World } from '../world.ts';

/** The switch for the formats of this release, in the state that the data directory records. */
export function buildFormats(
  log: LogStoreState,
  wiring: { readonly config: NodeConfig; readonly world: World; readonly logger: Logger },
): FormatSwitch {
  const { config, world, logger } = wiring;
  const { first, newest } = directoryFormats;
  const current = world.directoryFormat?.read(config.dataDirectory) ?? newest;
  // A restore leaves the first node of a new cluster with a snapshot of term 1, and no entry.
  const isUnused = log.lastIndex < log.firstIndex && log.hardState.term <= 1;
  // A new directory has the first format. Any other one was chosen by the cluster already.
  const mayBeNewCluster = current === first && isUnused && !config.newcomer;
  return new FormatSwitch({
    status: { current, newest, mayBeNewCluster },
    markDirectory: async (format) =>
      await world.directoryFormat?.raise(config.dataDirectory, format),
    logger,
  });
}
