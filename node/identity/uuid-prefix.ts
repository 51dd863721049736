import { uuidPrefixCount } from '../../mysql-bridge/server/process/uuid-short.ts';
import { deriveServerId } from './secrets.ts';

interface NamedNode {
  readonly clusterId: string;
  readonly node: string;
  readonly members: readonly { readonly id: string }[];
}

/** In a cluster of seven, one node in ten thousand needs more choices than these. */
const reservedChoices = 8;

/**
 * The first byte of this node's UUID_SHORT(), which no other member has. Each name has a list of
 * choices, and a node takes the first that is not among the first choices of another member. So a
 * new member avoids the bytes of running servers, whichever members those knew when they started.
 */
export function uuidPrefixOf({ clusterId, node, members }: NamedNode): number {
  // The first choice follows from the server id, as in MySQL, and so on a node of version 0.7.0.
  const choiceOf = (name: string, rank: number): number =>
    deriveServerId(clusterId, rank === 0 ? name : `${name} uuid ${rank}`) % uuidPrefixCount;
  const reserved = members
    .filter(({ id }) => id !== node)
    .flatMap(({ id }) => Array.from({ length: reservedChoices }, (_, rank) => choiceOf(id, rank)));
  let own = 0;
  while (reserved.includes(choiceOf(node, own))) own += 1;
  return choiceOf(node, own);
}
