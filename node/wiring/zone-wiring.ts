import { ZoneLag } from '../cluster/zones/zone-lag.ts';
import type { ControlPlane, NodeShell } from '../shell.ts';
import type { NodeRaft, World } from '../world.ts';

/** Measures the lag of the zones after each poll of the members. */
export function buildZoneLag(
  shell: NodeShell,
  parts: { readonly world: World; readonly raft: NodeRaft; readonly control: ControlPlane },
): ZoneLag {
  const { config, checks, clock, logger } = shell;
  const file = parts.world.openZonesFile?.(config.dataDirectory);
  const lag = new ZoneLag({ raft: parts.raft, file, checks, clock, logger });
  parts.control.watch.subscribe((cluster) => void lag.update(cluster));
  return lag;
}
