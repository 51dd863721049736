import { messageOf } from '../base/errors.ts';
import type { ReadFile } from '../base/file-reader.ts';
import type { Logger } from '../base/logger.ts';
import type { MemberAddress } from '../raft/core/membership.ts';
import { allMembers, isWithoutState, memberOf } from '../raft/core/membership.ts';
import { nodeId } from '../raft/core/types.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import type { NodeStatus } from './cluster/status/node-status.ts';
import type { MemberConfig, NodeConfig } from './config/config-schema.ts';
import type { NodeRaft, NodeTransport, World } from './world.ts';

/** The ports of a member that only the log names. They lie at fixed offsets from its Raft port. */
export function usualMember(id: string, { host, port }: MemberAddress): MemberConfig {
  return {
    id,
    host,
    raftPort: port,
    adminPort: port + 1,
    forwardReadWritePort: port + 4,
    forwardReadOnlyPort: port + 5,
  };
}

export interface MemberBookOptions {
  readonly config: NodeConfig;
  readonly configFile: string | null;
  readonly world: Pick<World, 'keepMembers' | 'readDeclaration'>;
  readonly logger: Logger;
}

/** The addresses of all members: those in `node.yaml`, and those that were added since. */
export class MemberBook {
  readonly #options: MemberBookOptions;
  readonly #members: MemberConfig[];
  readonly #witnesses: string[];
  /** The members that `node.yaml` has gained since the node started. */
  readonly #declaredLater: MemberConfig[] = [];
  #declared: NodeStatus['declared'];
  /** The settings, with lists of members that grow in place: all parts of a node share them. */
  readonly config: NodeConfig;

  constructor(options: MemberBookOptions) {
    this.#options = options;
    this.#members = [...options.config.members];
    this.#witnesses = [...options.config.witnesses];
    this.config = { ...options.config, members: this.#members, witnesses: this.#witnesses };
  }

  /** Undefined until `reloadDeclaration` is called. */
  get declared(): NodeStatus['declared'] {
    return this.#declared;
  }

  /** Reads the declared members again. If the file is not valid, the last list stays in effect. */
  reloadDeclaration(read?: ReadFile): void {
    const { config, configFile, world, logger } = this.#options;
    const before = this.#declared;
    try {
      const { clusterId, members: entries } = world.readDeclaration(configFile ?? '', read);
      if (clusterId !== config.clusterId) throw new Error(`${configFile} has another clusterId`);
      const members = entries.map(({ id }) => id);
      // Raft keeps the addresses with which the node has started, so only the others can change.
      for (const entry of entries.filter(({ id }) =>
        config.members.every((one) => one.id !== id),
      )) {
        put(this.#declaredLater, entry);
        put(this.#members, entry);
      }
      this.#declared = { members };
      if (members.join() !== before?.members.join()) logger.info('members-declared', { members });
    } catch (thrown) {
      const fault = messageOf(thrown).replaceAll(/\s+/g, ' ');
      this.#declared = { members: before?.members ?? [], fault };
      if (fault !== before?.fault) logger.warn('declaration-refused', { reason: fault });
    }
  }

  /** Follows membership changes. Call it before any other part subscribes to Raft. */
  follow(raft: NodeRaft, transport: NodeTransport): void {
    let seen: RaftStatus | null = null;
    const update = (status: RaftStatus): void => {
      const { membership, leaderId } = status;
      if (membership === seen?.membership && leaderId === seen.leaderId) return;
      for (const member of allMembers(membership)) {
        this.#recordAddress(member.id, member.address);
        if (isWithoutState(member) && !this.#witnesses.includes(member.id))
          this.#witnesses.push(member.id);
      }
      // After a long absence or with an empty directory, a node's log may not name its leader.
      if (leaderId !== null) this.#recordAddress(leaderId, transport.addressOf?.(leaderId) ?? null);
      if (membership !== seen?.membership) void this.#store(status);
      seen = status;
    };
    raft.onChange(update);
    update(raft.status);
  }

  #recordAddress(id: string, address: MemberAddress | null): void {
    // An address in `node.yaml` takes precedence over the one in the log.
    const listed = [...this.#options.config.members, ...this.#declaredLater].find(
      (member) => member.id === id,
    );
    const entry = listed ?? (address && usualMember(id, address));
    if (entry !== null) put(this.#members, entry);
  }

  async #store({ membership, lastIndex }: RaftStatus): Promise<void> {
    // Before the bootstrap, the declared list may still change freely.
    if (this.#declared !== undefined && lastIndex === 0) return;
    const { config, logger, world } = this.#options;
    const isCurrent = ({ id }: MemberConfig): boolean => memberOf(membership, nodeId(id)) !== null;
    try {
      await world.keepMembers?.(config, {
        members: this.#members.filter(isCurrent),
        witnesses: this.#witnesses,
      });
    } catch (thrown) {
      logger.warn('members-not-kept', { reason: messageOf(thrown) });
    }
  }
}

function put(entries: MemberConfig[], entry: MemberConfig): void {
  const at = entries.findIndex(({ id }) => id === entry.id);
  entries[at === -1 ? entries.length : at] = entry;
}
