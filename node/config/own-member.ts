import { assert } from '../../base/assert.ts';
import type { MemberConfig, NodeConfig } from './config-schema.ts';

/** This node among the members that its settings name. */
export function ownMember(config: NodeConfig): MemberConfig {
  const self = config.members.find((member) => member.id === config.node);
  assert(self !== undefined, 'the configuration names this node');
  return self;
}

export function isWitness({ node, witnesses }: Pick<NodeConfig, 'node' | 'witnesses'>): boolean {
  return witnesses.includes(node);
}
