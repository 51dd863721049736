import { scaledDeadline } from '../../../base/deadline.ts';
import { eventually } from '../../scratch/eventually.ts';
import { isDead, type ProcessLife } from '../../scratch/processes.ts';
import { hasRole, statuses } from '../../scratch/serving-leader.ts';
import type { Observation } from './nemesis.ts';
import type { NemesisSite } from './site.ts';

/** A server may need crash recovery or a rebuild, on a very busy machine. */
const recoveryTimeoutMs = scaledDeadline(180_000);

/** Waits until the `dead` processes have exited, and every node is a primary or a replica. */
export async function allNodesBack(
  site: NemesisSite,
  dead: readonly ProcessLife[] = [],
): Promise<Observation> {
  const recovered = eventually(
    async () => {
      const answers = await statuses(site);
      const isWhole =
        answers.length === site.nodes.length && answers.every(hasRole) && dead.every(isDead);
      return isWhole ? answers.map(({ node, pid }) => `${node} ${pid}`) : null;
    },
    'every node is back',
    recoveryTimeoutMs,
  );
  const back = await recovered.catch(() => null);
  return {
    atMs: performance.now(),
    detail: back === null ? 'NOT every node is back' : `all nodes have a role: ${back.join(', ')}`,
    headline: 'All nodes are running again',
    confirmed: back !== null,
  };
}
