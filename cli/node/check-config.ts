import { SystemClock } from '../../base/clock.ts';
import { configRefusal } from '../../node/config/config.ts';
import { findConfigFaults } from '../doctor/config-faults.ts';
import type { Terminal } from '../text/terminal.ts';
import { checkPeerVersions } from './peer-versions.ts';

/** `binraft node --check`: refuses what cannot work, with all faults at once. */
export async function checkConfig(configFile: string, terminal: Terminal): Promise<void> {
  const found = await findConfigFaults(configFile, { terminal, startsServer: true });
  const { config, faults, warnings } = found;
  for (const warning of warnings) terminal.line(`warning: ${warning}`);
  if (faults.length > 0) throw configRefusal(configFile, faults);
  if (config !== null) await checkPeerVersions(config, new SystemClock());
  terminal.line(`${configFile} is valid: node ${config?.node} of cluster ${config?.clusterId}`);
}
