import { randomInt } from 'node:crypto';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { checkPortsFree } from '../../node/ports.ts';
import { locateMySql, terminalLogger } from '../find-mysql/locate-mysql.ts';
import { portUses } from '../setup/local-cluster.ts';
import type { Terminal } from '../text/terminal.ts';
import { ScratchCluster } from './scratch-cluster.ts';
import { makeScratchDirectory } from './scratch-directory.ts';
import {
  type NodeHosts,
  type ScratchLayout,
  scratchNode,
  writeScratchFiles,
} from './scratch-files.ts';

export interface ScratchOptions extends Pick<ScratchLayout, 'settings'> {
  readonly nodeCount: number;
  /** The cluster gets a new directory inside this one. */
  readonly parentDirectory: string;
  /** Null: free ports are chosen. */
  readonly basePort: number | null;
  /** The path of mysqld. If it is empty, an installed MySQL is used, or one is downloaded. */
  readonly mysqld: string;
  /** The address by which the other nodes reach a node, if a proxy is to be in between. */
  peerHost?(id: string): string;
  /** Runs when the files are written, before any node starts. */
  beforeStart?(cluster: ScratchCluster): Promise<void>;
}

const loopback = '127.0.0.1';
const portAttemptsMax = 20;

/** Starts a cluster on loopback ports. Disposal kills its processes and removes its data. */
export async function startScratchCluster(
  options: ScratchOptions,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<ScratchCluster> {
  const { nodeCount, mysqld } = options;
  terminal.line(`… starting a scratch cluster of ${nodeCount} nodes`);
  const logger = terminalLogger(terminal);
  const { version } = await unlessAborted(signal, locateMySql(mysqld, { logger, terminal }));
  await using unlessStarted = new AsyncDisposableStack();
  const { directory, remove } = makeScratchDirectory(options.parentDirectory);
  unlessStarted.defer(remove);
  terminal.line(`… MySQL ${version}, temporary data in ${directory}`);
  const hosts = (id: string): NodeHosts => ({
    host: loopback,
    peerHost: options.peerHost?.(id) ?? loopback,
  });
  const basePort = await freeBasePort(options, { directory, hosts });
  const files = await writeScratchFiles({
    directory,
    hosts,
    basePort,
    nodeCount,
    mysqld,
    tickMs: null,
    settings: options.settings ?? {},
  });
  // Each stage is printed once, and only during the start.
  const printed = new Set<string>();
  const print = (text: string): void => {
    if (unlessStarted.disposed || printed.has(text)) return;
    printed.add(text);
    terminal.line(`… ${text}`);
  };
  const cluster = new ScratchCluster(files, { onProgress: print, onLine: print, cleanUp: remove });
  unlessStarted.use(cluster);
  await options.beforeStart?.(cluster);
  await cluster.open(signal);
  unlessStarted.move();
  return cluster;
}

async function freeBasePort(
  options: ScratchOptions,
  layout: Pick<ScratchLayout, 'directory' | 'hosts'>,
): Promise<number> {
  for (let attempt = 1; ; attempt += 1) {
    // These ports are below the ephemeral range, and between those that a round --base-port gives.
    const basePort = options.basePort ?? 100 * randomInt(200, 310) + 10 * randomInt(6, 9);
    const nodes = Array.from({ length: options.nodeCount }, (_, index) =>
      scratchNode(index + 1, { ...layout, basePort }),
    );
    try {
      await checkPortsFree(loopback, nodes.flatMap(portUses));
      return basePort;
    } catch (thrown) {
      if (options.basePort !== null || attempt === portAttemptsMax) throw thrown;
    }
  }
}
