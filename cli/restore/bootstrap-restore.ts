import { BackupError } from '../../node/backup/errors.ts';
import { optionsText } from '../../node/backup/server-settings.ts';
import type { BootstrapBackup } from '../../node/cluster/declared/bootstrap.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { sharedOptions } from '../../node/config/shared-options.ts';
import { openStore } from '../client/open-store.ts';
import { acceptOptions } from './doubts.ts';
import type { WantedRestorePoint } from './find-restore-point.ts';
import { restoreFounder } from './found-cluster.ts';
import { planFromStore, planText } from './plan-restore.ts';
import type { RestoreShell } from './restoration.ts';
import { mergedOptions, optionsNotIn, withOptionsOf } from './restore-options.ts';

/**
 * Checks the backup of `binraft bootstrap --from` against this node's settings, and writes nothing.
 * Returns the function that restores it. Rejects with a `BackupError`.
 */
export async function planBootstrapRestore(
  { target, keyFile, toTimeMs }: BootstrapBackup,
  {
    config,
    configFile,
    signal: stopped,
  }: { readonly config: NodeConfig; readonly configFile: string; readonly signal?: AbortSignal },
  shell: RestoreShell,
): Promise<(signal: AbortSignal) => Promise<unknown>> {
  const point: WantedRestorePoint =
    toTimeMs === undefined
      ? { kind: 'end' }
      : { kind: 'to-time', ms: toTimeMs, nowMs: shell.clock.wallMs() };
  const store = await openStore(target, keyFile === undefined ? {} : { keyFile }, {
    ...shell,
    signal: stopped,
  });
  const plan = await planFromStore(store, point, {});
  if (plan.source.clusterId === config.clusterId) {
    const message = `the backup is of cluster ${config.clusterId}, whose old nodes must stay out: start the nodes with a new clusterId and empty data directories`;
    throw new BackupError('RESTORE_REFUSED', message);
  }
  // All nodes share node.yaml, so a restore cannot add the options to it.
  const configured = sharedOptions(config.mysql.options);
  const recorded = mergedOptions(plan.source.options);
  const needed = sharedOptions(recorded);
  if (Object.entries(needed).some(([name, value]) => configured[name] !== value)) {
    const message = `the data needs these mysql.options: ${optionsText({ options: needed })}. Set them in node.yaml, and restart the nodes`;
    throw new BackupError('RESTORE_REFUSED', message);
  }
  // The new cluster would answer otherwise, as with another time zone or SQL mode.
  const options = optionsNotIn(config.mysql.options, recorded);
  if (Object.keys(options).length > 0) {
    const message = `node.yaml lacks these mysql.options of the old cluster: ${optionsText({ options })}. Set each in node.yaml, to this value or another, and restart the nodes`;
    throw new BackupError('RESTORE_REFUSED', message);
  }
  const doubts = plan.source.doubtsFrom?.(plan.source.starts[0] ?? null) ?? [];
  if (doubts.length > 0) {
    const message = `the data may be wrong: ${doubts.map(({ text }) => text).join(' ')} Choose another time, or use \`binraft restore --cluster${acceptOptions(doubts)}\``;
    throw new BackupError('RESTORE_REFUSED', message);
  }
  shell.terminal.line(planText(plan, point));
  const source = { ...plan.source, options: withOptionsOf(configFile, plan.source.options) };
  const founder = { config, configFiles: [], port: config.mysql.port };
  return (signal) => restoreFounder(source, founder, shell, signal);
}
