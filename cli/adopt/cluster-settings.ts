import { mkdir, rm } from 'node:fs/promises';
import { secureTransport } from '../../mysql-bridge/server/config/login-policy.ts';
import { eventScheduler, strictMode } from '../../mysql-bridge/server/config/role-settings.ts';
import { defaultTuning } from '../../mysql-bridge/server/config/server-config.ts';
import { chosenOptions, isSwitchedOn } from '../../mysql-bridge/server/options/option-names.ts';
import { tryOptions } from '../../mysql-bridge/server/options/option-trial.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import type { FindingList } from '../import/core/findings.ts';
import { readSettings } from '../import/source-settings.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';
import type { AdoptingHost } from './source.ts';

/**
 * The settings that the primary will have, from an empty server with these options. Null, with an
 * objection, if a node could not start with them. `config` is null for a new `binraft up`.
 */
export async function clusterSettings(
  options: MySqlOptions,
  { config, installation, scratch, clock }: AdoptingHost & { readonly config: NodeConfig | null },
  findings: FindingList,
): Promise<ReadonlyMap<string, string> | null> {
  const chosen = chosenOptions(options);
  // The variables of a component exist only after a primary has installed it.
  const settings = new Map(chosen);
  await mkdir(scratch, { recursive: true, mode: 0o700 });
  const { fault } = await tryOptions(options, {
    ...{ installation, clock, parent: scratch },
    inspect: async (run) => {
      for (const [name, value] of await readSettings(run)) settings.set(name, value);
    },
  }).finally(() => rm(scratch, { recursive: true, force: true }));
  if (fault !== null) {
    findings.refuse("the cluster's options", fault);
    return null;
  }
  // A primary and its proxy apply these themselves.
  const standards = { [eventScheduler]: 'ON', [strictMode]: 'ON', [secureTransport]: 'OFF' };
  for (const [name, standard] of Object.entries(standards))
    settings.set(name, isSwitchedOn(chosen.get(name) ?? standard) ? 'ON' : 'OFF');
  const poolBytes = config ? config.mysql.bufferPoolMiB * 2 ** 20 : defaultTuning.bufferPoolBytes;
  if (config !== null) settings.set('max_connections', String(config.proxy.sessionsMax));
  return settings.set('innodb_buffer_pool_size', String(poolBytes));
}
