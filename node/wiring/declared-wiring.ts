import { BootstrapGate } from '../cluster/declared/bootstrap-gate.ts';
import { DeclaredMembers } from '../cluster/declared/declared-members.ts';
import type { NodeOptions } from '../node-options.ts';
import type { ControlPlane, NodeShell } from '../shell.ts';
import type { NodeRaft } from '../world.ts';

/** The parts for `membership: declared`; null without that setting. */
export function buildDeclared(
  { onRestart, onRestore = () => 'this node cannot restore a backup' }: NodeOptions,
  {
    shell,
    raft,
    control,
  }: { readonly shell: NodeShell; readonly raft: NodeRaft; readonly control: ControlPlane },
): { readonly members: DeclaredMembers; readonly bootstrap: BootstrapGate } | null {
  const { config, clock, logger } = shell;
  if (config.membership !== 'declared') return null;
  const { peers, operations, watch } = control;
  const members = new DeclaredMembers({
    members: config.members,
    raft,
    peers,
    operations,
    clock,
    logger,
  });
  const bootstrap = new BootstrapGate({
    self: config.node,
    raft,
    peers,
    onRestart,
    onRestore,
    logger,
  });
  watch.subscribe((cluster) => void members.follow(cluster));
  watch.subscribe((cluster) => bootstrap.follow(cluster));
  return { members, bootstrap };
}
