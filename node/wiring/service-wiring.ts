import type { Raft } from '../../raft/raft-api.ts';
import { PrimaryService } from '../kubernetes/primary-service.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodeShell } from '../shell.ts';

/** Null unless the Helm chart has named a Service. */
export function buildPrimaryService(
  { world, configFile }: NodeOptions,
  { config, drain, checks, clock, logger, lifetime }: NodeShell,
  raft: Raft,
): PrimaryService | null {
  const read = world.findPrimaryService?.(configFile) ?? null;
  if (read === null) return null;
  const self = config.node;
  const service = new PrimaryService({ self, read, raft, drain, checks, clock, logger });
  drain.onChange(() => service.update());
  drain.alwaysGiveNotice();
  return lifetime.own(service);
}
