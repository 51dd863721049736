import { FatalError } from '../../../base/fatal.ts';
import type { NodeStatus } from './node-status.ts';

// Which versions of binraft may be members beside this one. Pure.

const oldestPeerVersion = '0.7.0';
const olderVersions = /^0\.[1-6]\./;

/** Why nothing that this node reports may be used; null if its version is recent enough. */
export function tooOldFault({
  node,
  version,
}: Pick<NodeStatus, 'node' | 'version'>): string | null {
  if (!olderVersions.test(version)) return null;
  return `${node} runs binraft ${version}, which is older than ${oldestPeerVersion}`;
}

/** Each fault names a node. */
export function tooOldError(faults: readonly string[]): FatalError {
  const roll = `upgrade all nodes to ${oldestPeerVersion} first, and run its \`binraft upgrade --finish\``;
  const stop = 'stop all nodes, install this version, and start them';
  const message = `${faults.join('; ')}. Nothing was changed. Either ${roll}; or ${stop}. If the other nodes are upgraded already, stop only the old one. See docs/operating/upgrade.md`;
  return new FatalError('NODE_TOO_OLD', message);
}
