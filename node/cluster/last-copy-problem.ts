import { dirname } from 'node:path';
import { quoteForShell } from '../../base/shell-quote.ts';
import type { MarkedStatus } from '../../mysql-bridge/consistency/repair/core/repair-types.ts';
import { hasUsableData } from './other-servers.ts';
import type { ClusterView } from './status/cluster-view.ts';
import { commandContextOf } from './status/command-context.ts';
import type { NodeStatus } from './status/node-status.ts';
import { type Problem, problemOf } from './status/problems.ts';

// Names the way back to service when no node has data that it may run. Pure.

interface MarkedNode extends MarkedStatus {
  readonly status: NodeStatus;
}

export function lastCopyProblem(view: ClusterView): Problem[] {
  if (view.reached.some(hasUsableData)) return [];
  const damaged = view.reached.filter(({ problems }) =>
    problems.some(({ code }) => code === 'log-damaged'),
  );
  const [first] = damaged;
  if (first !== undefined && damaged.length === view.reached.length)
    return [rescueProblem(first, 'the Raft log of every node that answers is damaged')];
  const votes = (id: string): boolean => view.statusOf(id)?.raft.memberKind != null;
  // Then `no-majority` names the command.
  if (view.quorum(votes).spare < 0) return [];
  return markedProblem(markedNodes(view));
}

/** The last primary comes first: only it can have commits that clients saw and the log lacks. */
function markedNodes({ reached }: ClusterView): readonly MarkedNode[] {
  return reached
    .flatMap((status) => {
      const marked = status.mysql.repair?.marked;
      return marked && !status.raft.isRemoved ? [{ ...marked, status }] : [];
    })
    .toSorted(
      (left, right) => Number(right.wasPrimary) - Number(left.wasPrimary) || right.atMs - left.atMs,
    );
}

function markedProblem(nodes: readonly MarkedNode[]): Problem[] {
  const fit = nodes.find(({ isUnfit }) => !isUnfit);
  if (fit !== undefined) {
    const text = `no node that answers has usable data. Its own is marked for rebuild: ${fit.reason}`;
    return [keepProblem(fit.status, text)];
  }
  for (const { isUnfinished, status } of nodes) {
    const path = status.snapshots?.setAside?.path;
    if (isUnfinished && path !== undefined) return [putBackProblem(status, dirname(path))];
  }
  return nodes
    .slice(0, 1)
    .map(({ keepFault, status }) =>
      rescueProblem(status, `the log continues the data of no node that answers: ${keepFault}`),
    );
}

function keepProblem(status: NodeStatus, text: string): Problem {
  return problemOf({ code: 'last-copy', nodes: [status.node], text }, commandContextOf(status));
}

function putBackProblem(status: NodeStatus, directory: string): Problem {
  const text = 'no node that answers has usable data, and an unfinished rebuild set its own aside';
  const keep = keepProblem(status, text);
  const [data, previous] = ['data', 'data.previous'].map((name) =>
    quoteForShell(`${directory}/${name}`),
  );
  return {
    ...keep,
    advice: 'Put that data back, and keep it (docs/operating/last-copy.md):',
    command: `mv -T --backup=numbered ${previous} ${data} && ${keep.command}`,
  };
}

function rescueProblem(status: NodeStatus, text: string): Problem {
  const config = quoteForShell(commandContextOf(status).files?.config ?? 'node.yaml');
  return {
    ...keepProblem(status, text),
    advice:
      'Start any node that is missing. Otherwise restore a backup, or stop this node and copy its tables into a new cluster (docs/operating/last-copy.md):',
    command: `binraft rescue --config ${config}`,
  };
}
