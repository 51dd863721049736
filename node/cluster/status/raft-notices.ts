import { isCutOffLeader } from '../../../raft/core/status.ts';
import type { NodeStatus } from './node-status.ts';
import type { NodeNotice } from './notices.ts';

/** Reports a leader that waits for its majority, and a process that keeps stalling. Pure. */
export function raftNotices({ node, raft }: NodeStatus): NodeNotice[] {
  const texts: string[] = [];
  if (isCutOffLeader(raft))
    texts.push('it was leading, and waits for a majority to answer. Its open sessions are paused');
  if (raft.overload !== undefined) {
    const { stalls, extraTicks } = raft.overload;
    const often = stalls > 1 ? ` ${stalls} times` : '';
    const reaction =
      extraTicks > 0 ? ', so it waits longer before it replaces a silent leader' : '';
    texts.push(
      `its host may be overloaded: the process has recently stalled${often}${reaction}. Look for CPU starvation, swapping or a paused virtual machine`,
    );
  }
  return texts.map((text) => ({ node, text }));
}
