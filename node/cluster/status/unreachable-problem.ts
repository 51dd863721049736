import { foundNoTls } from '../../../base/tls-acceptor.ts';
import { upgradeAdvice } from '../../../raft/tcp/refusal-reason.ts';
import { dnsFaultText } from './dns-problems.ts';
import { isLinkUp } from './link-problems.ts';
import type { NodeStatus, UnreachableMember } from './node-status.ts';
import { type Problem, problemOf, withRemedyForSilence } from './problems.ts';

/**
 * What is known about a member that does not answer. Starting it is advised only if it has said
 * that it exits, or its host refuses the connection, and no other node hears it. Pure.
 */
export function unreachableProblem(
  { id, address, reason, lastSeen, lastWords }: UnreachableMember,
  reached: readonly NodeStatus[],
): Problem {
  const context = { pid: null, admin: address, files: lastSeen?.files ?? null };
  const nodes = [id];
  const unresolved = reached
    .flatMap(({ dnsFaults = [] }) => dnsFaults)
    .filter(({ peer }) => peer === id);
  if (lastWords !== undefined) {
    const text = `it exited with ${lastWords.code}: ${lastWords.message}`;
    const advice = 'Correct the cause. Then start the node, unless it has restarted by itself:';
    return { ...problemOf({ code: 'unreachable', nodes, text }, context), advice };
  }
  if (unresolved.length > 0) {
    const text = `it does not answer, and ${dnsFaultText(unresolved)}`;
    const advice =
      'The name of a container resolves only while it runs. If the node is running, repair DNS. To check its host:';
    return {
      ...withRemedyForSilence(problemOf({ code: 'unreachable', nodes, text }), context, false),
      advice,
    };
  }
  if (foundNoTls(reason)) {
    const text = `${address} answers without TLS: check that address, or ${upgradeAdvice}`;
    return problemOf({ code: 'other-version', nodes, text }, context);
  }
  const where = reason.includes(address) ? '' : ` at ${address}`;
  const sign = signOfLife(id, reached);
  const text = `it does not answer${where}: ${reason}${sign === null ? '' : `. ${sign}`}`;
  const problem = problemOf({ code: 'unreachable', nodes, text }, context);
  const hasExited = sign === null && reason.includes('ECONNREFUSED');
  return hasExited ? problem : withRemedyForSilence(problem, context, sign !== null);
}

function signOfLife(id: string, reached: readonly NodeStatus[]): string | null {
  const connected = reached.find((status) => isLinkUp(status, id) === true);
  if (connected !== undefined)
    return `Its process exists and may hang, because ${connected.node} still has a Raft connection to it`;
  const called = reached.find(({ halfOpenFrom }) => halfOpenFrom?.includes(id));
  if (called === undefined) return null;
  return `Its packets reach ${called.node}, but packets in the other direction are lost`;
}
