import { setTimeout as delay } from 'node:timers/promises';
import { type ServingLeader, servingLeader } from '../../scratch/serving-leader.ts';
import { cutsText } from './headlines.ts';
import type { Nemesis, Observation, StruckFault } from './nemesis.ts';
import type { FaultyLink, LinkProof, NemesisSite } from './site.ts';
import { cutLinks, isMajorityWhole } from './topology.ts';
import { partitionVariants } from './variants.ts';

/** Cuts links between nodes. It tries again if the leader changed just before the cut. */
export const partition: Nemesis = {
  async strike({ site, variant: name, random, over }): Promise<StruckFault> {
    const variant = partitionVariants.find((known) => known === name);
    if (variant === undefined) throw new Error(`no such partition: ${name}`);
    const ids = site.nodes.map(({ id }) => id);
    const needsLeader = variant.startsWith('leader') || variant === 'flapping';
    return await strikeLinks(site, {
      links: (leader) => cutLinks(variant, { ids, leader, random }),
      headline: (links, leader) => `Partition: ${cutsText(links, leader)}`,
      needsLeader,
      flapping: variant === 'flapping' ? over : null,
    });
  },
};

interface LinkStrike {
  headline?(links: readonly FaultyLink[], leader: string): string;
  links(leader: string): readonly FaultyLink[];
  /** The fault counts only if the chosen node still leads when the links are cut. */
  readonly needsLeader: boolean;
  /** If given, the links are cut and healed in turn until this aborts. */
  readonly flapping: AbortSignal | null;
}

const attemptsMax = 3;
const flapMs = 1_500;

export async function strikeLinks(site: NemesisSite, strike: LinkStrike): Promise<StruckFault> {
  for (let attempt = 1; ; attempt += 1) {
    const leader = await servingLeader(site);
    const links = strike.links(leader.id);
    const atMs = performance.now();
    await site.network.apply(links);
    const stillLed = strike.needsLeader ? await ledWhenCut(site, leader) : true;
    if (!stillLed && attempt < attemptsMax) {
      await site.network.apply([]);
      continue;
    }
    const proofs = await site.network.prove();
    const flapping = strike.flapping === null ? null : flap(site, links, strike.flapping);
    return {
      atMs,
      detail: `${describe(links)}; leader ${leader.id} of term ${leader.term}; ${evidence(proofs)}`,
      ...(strike.headline && { headline: strike.headline(links, leader.id) }),
      confirmed: stillLed && isProven(proofs),
      isMajorityWhole: isMajorityWhole(
        site.nodes.map(({ id }) => id),
        links,
      ),
      end: () => heal(site, flapping),
    };
  }
}

/** A node that has the same term after the cut did not know of a newer leader before it. */
async function ledWhenCut(site: NemesisSite, leader: ServingLeader): Promise<boolean> {
  const after = await site.status(leader.id);
  if (after === null) return false;
  return after.raft.term === leader.term;
}

/** Returns how often the links changed. */
async function flap(
  site: NemesisSite,
  links: readonly FaultyLink[],
  over: AbortSignal,
): Promise<number> {
  let turns = 1;
  for (let isCut = true; !over.aborted; isCut = !isCut) {
    await delay(flapMs, undefined, { signal: over }).catch(() => undefined);
    if (over.aborted) break;
    await site.network.apply(isCut ? [] : links);
    turns += 1;
  }
  return turns;
}

export async function heal(
  site: NemesisSite,
  flapping: Promise<number> | null = null,
): Promise<Observation> {
  const turns = await flapping;
  const atMs = performance.now();
  await site.network.apply([]);
  const proofs = await site.network.proveHealed();
  const flaps = turns === null ? '' : `, links changed ${turns} times`;
  return {
    atMs,
    detail: `healed; ${evidence(proofs)}${flaps}`,
    headline: 'The network is healed',
    confirmed: isProven(proofs) && (turns === null || turns > 1),
  };
}

/**
 * For loss and delay one confirmed link is enough, because two followers exchange little traffic.
 */
export function isProven(proofs: readonly LinkProof[]): boolean {
  const isLossy = proofs.every(
    ({ link }) => link.delayMs > 0 || (link.lostPermille > 0 && link.lostPermille < 1000),
  );
  if (isLossy) return proofs.some(({ confirmed }) => confirmed);
  return proofs.length > 0 && proofs.every(({ confirmed }) => confirmed);
}

function describe(links: readonly FaultyLink[]): string {
  return links
    .map(({ from, to, lostPermille, delayMs }) => {
      if (lostPermille === 1000) return `${from}↛${to}`;
      return `${from}→${to} ${delayMs > 0 ? `+${delayMs} ms` : `loses ${lostPermille / 10}%`}`;
    })
    .join(' ');
}

function evidence(proofs: readonly LinkProof[]): string {
  const proven = proofs.filter(({ confirmed }) => confirmed).length;
  if (isProven(proofs)) return `${proven} of ${proofs.length} links proven`;
  const doubtful = proofs.filter(({ confirmed }) => !confirmed);
  return doubtful
    .map(({ link, evidence: seen }) => `NOT ${link.from}→${link.to}: ${seen}`)
    .join(', ');
}
