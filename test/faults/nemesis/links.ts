import type { Nemesis, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { strikeLinks } from '../../../cli/fault-test/nemesis/network.ts';
import type { FaultyLink } from '../../../cli/fault-test/nemesis/site.ts';
import { pairs } from '../../../cli/fault-test/nemesis/topology.ts';

/** Drops a share of the packets between nodes. */
export const loss: Nemesis = {
  async strike({ site, variant }): Promise<StruckFault> {
    const lostPermille = Number.parseInt(variant, 10) * 10;
    const links = pairs(site.nodes.map(({ id }) => id)).map(([from, to]) => ({
      from,
      to,
      lostPermille,
      traffic: 'everything' as const,
      delayMs: 0,
    }));
    return await strikeLinks(site, { links: () => links, needsLeader: false, flapping: null });
  },
};

/** Delays the packets between nodes. */
export const delays: Nemesis = {
  async strike({ site, variant }): Promise<StruckFault> {
    const delayMs = Number.parseInt(variant, 10);
    const links = pairs(site.nodes.map(({ id }) => id)).map(([from, to]) => ({
      from,
      to,
      delayMs,
      lostPermille: 0,
      traffic: 'everything' as const,
    }));
    return await strikeLinks(site, { links: () => links, needsLeader: false, flapping: null });
  },
};

/** Keeps the other nodes from forwarding sessions to the leader, while Raft still works. */
export const sessions: Nemesis = {
  async strike({ site }): Promise<StruckFault> {
    const links = (leader: string): readonly FaultyLink[] =>
      site.nodes.flatMap(({ id: from }) =>
        from === leader
          ? []
          : [{ from, to: leader, traffic: 'sessions', lostPermille: 1000, delayMs: 0 }],
      );
    return await strikeLinks(site, { links, needsLeader: true, flapping: null });
  },
};
