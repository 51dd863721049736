import { configRefusal } from '../../node/config/config.ts';
import { findConfigFaults } from '../doctor/config-faults.ts';
import type { Terminal } from '../text/terminal.ts';

/** `binraft node --check`: refuses what a start would refuse, with all faults at once. */
export async function checkConfig(configFile: string, terminal: Terminal): Promise<void> {
  const { config, faults } = await findConfigFaults(configFile, { terminal, startsServer: true });
  if (faults.length > 0) throw configRefusal(configFile, faults);
  terminal.line(`${configFile} is valid: node ${config?.node} of cluster ${config?.clusterId}`);
}
