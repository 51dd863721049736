import { RankWatch } from './cluster/rank-watch.ts';
import { warmUpMs } from './cluster/warm-up.ts';
import { handOver, successorToAwait } from './hand-over.ts';
import type { Certificates } from './identity/own-certificates.ts';
import type { PrimaryService } from './kubernetes/primary-service.ts';
import type { Lifetime } from './lifetime.ts';
import type { NodeOptions } from './node-options.ts';
import { type NodeFoundation, NodeParts } from './parts.ts';
import { NodeShell } from './shell.ts';
import { PortRoutes } from './status/port-routes.ts';
import { stageText } from './status/stage-text.ts';
import { buildDeclared } from './wiring/declared-wiring.ts';
import { openGrpcPort } from './wiring/grpc-wiring.ts';
import { knownPasswords } from './wiring/proxy-options.ts';
import { raftWiring, removedNodes } from './wiring/raft-wiring.ts';
import { buildPrimaryService } from './wiring/service-wiring.ts';
import { sourceAccounts } from './wiring/source-wiring.ts';
import { openStorage } from './wiring/storage-wiring.ts';

/**
 * Starts a node with MySQL. This file has the order in which the parts open; they close in reverse.
 * Rejects with FatalError or OperationalError. The caller must close `lifetime` in any case.
 */
export async function startNode(options: NodeOptions, lifetime: Lifetime): Promise<void> {
  const { world, observer, onProgress } = options;
  const shell = await NodeShell.create(options, lifetime);
  const installation = await options.locateServer();
  const storage = await openStorage(raftWiring(options, shell), (connectionId) =>
    parts.proxy.timings.acking(connectionId, world.clock.monotonicMs()),
  );
  const foundation = { ...options, shell, storage, installation };
  const parts: NodeParts = new NodeParts(foundation);
  const { bridge, comparison, control, server, verification } = parts;
  const { raft, ledger, snapshots } = storage;
  lifetime.attach({
    server,
    leavingSessions: () => (bridge.state.kind === 'primary' ? 0 : parts.proxy.drain.leaving),
    awaitSuccessor: (stop) => shell.successorWait.run(() => successorToAwait(parts), stop),
  });
  observer?.built({ bridge, ledger, verification });

  await openClientPorts(shell, parts);
  shell.openDrain(parts.proxy, (cause) => handOver(cause, parts, shell));
  const declared = buildDeclared(options, { shell, raft, control });
  if (declared !== null) lifetime.drainFirst(() => declared.members.awaitSuspension());
  const publishView = followChanges(foundation, parts, buildPrimaryService(options, shell, raft));
  bridge.onState((state) => {
    const text = stageText(state);
    if (text !== null) onProgress(text);
  });
  await shell.openAdminPort(control, {
    bootstrap: declared?.bootstrap,
    comparison,
    consumers: parts.buildConsumerHost(),
    snapshots: snapshots.forAdmin,
    log: raft,
    entries: storage.store.repairer,
    reads: parts.warming?.supplier,
  });
  await openGrpcPort({
    shell,
    control,
    raft,
    logins: parts.logins,
    replicaPassword: parts.replicaPassword,
  });
  await parts.zoneLag.load();
  const isNew = !world.exists(server.dataDirectory);
  await raft.open();
  shell.startPolling(control, raft);

  lifetime.own(bridge);
  lifetime.own(parts.flow.control).open();
  lifetime.own(comparison);
  parts.keepSettings();
  if (isNew) onProgress('initializing the MySQL data directory');
  lifetime.own(snapshots.manager).open();
  await lifetime.own(verification).open();
  await bridge.open();
  comparison.open();
  if (parts.warming !== null) lifetime.own(parts.warming.warmer).open();
  publishView();
}

/** Opens the binlog port and the two ports of the proxy. */
async function openClientPorts(shell: NodeShell, parts: NodeParts): Promise<void> {
  const { bridge, proxy, source, replicaPassword } = parts;
  const showCertificate = ({ identity }: Certificates): void => {
    if (identity !== null) source.setCertificate?.(identity);
  };
  showCertificate(shell.certificates);
  shell.accessWatch.onChange(() =>
    source.setAccounts?.(sourceAccounts(shell.accessWatch.known.admitted, replicaPassword)),
  );
  await shell.lifetime.open(source);
  await shell.openClientPorts(proxy, {
    onCertificates: showCertificate,
    onAccounts: (accounts) => {
      proxy.setPasswords(knownPasswords(accounts));
      const { app: appAccount, administrator, binlog: binlogAccount } = accounts;
      bridge.setAccounts({ appAccount, administrator, binlogAccount });
    },
  });
}

/**
 * Connects the parts that react to changes in Raft, in MySQL's role and on other nodes. Returns the
 * function that tells the proxy where its two ports lead now.
 */
function followChanges(
  { shell, storage }: NodeFoundation,
  parts: NodeParts,
  service: PrimaryService | null,
): () => void {
  const { clock, config, lifetime, logger } = shell;
  const { raft } = storage;
  const { bridge, control, freshness, proxy } = parts;
  const publishView = (): void => {
    control.watch.observeLeader(raft);
    proxy.setView({ removedNodes: removedNodes(config, raft), ...routes.view(bridge.state) });
    service?.update();
  };
  const routes: PortRoutes = lifetime.own(
    new PortRoutes({ shell, raft, control, freshness, bridge, onChange: publishView }),
  );
  const ranks = new RankWatch({
    bridge,
    transfer: (target, _why, isInsisted) =>
      control.operations.transfer(target, { isForwarded: true, warmMs: 0, isInsisted }),
    warmUp: (target) => control.operations.warmUp(target, { warmMs: warmUpMs }),
    pollNow: () => control.watch.pollNow(),
    isDraining: () => shell.drain.isRunning,
    clock,
    logger,
  });
  raft.onChange(publishView);
  raft.onProgress(() => proxy.followCommits(raft.progress.commitIndex));
  bridge.onState(publishView);
  control.watch.subscribe((cluster) => ranks.update(cluster));
  control.watch.subscribe((cluster) => parts.flow.observePoll(cluster));
  return publishView;
}
