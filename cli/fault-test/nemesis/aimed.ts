import type { Nemesis, Observation, Strike, StruckFault } from './nemesis.ts';
import { allNodesBack } from './recovery.ts';
import type { NemesisSite } from './site.ts';

// A clone or a repair is rare and short, so a fault at a random time would almost never meet one.
// An aimed fault provokes that work, waits until it is under way, and then disrupts a node.

/** Work that the nodes have begun. */
export interface ProvokedWork {
  /** Completes "while …". */
  readonly text: string;
  /** The nodes that take part, by the role that a variant names. */
  readonly roles: Readonly<Record<string, string>>;
  /** Another node had to be stopped, and is down until `finish`. */
  readonly isNodeDown?: boolean;
  /** Whether the node's own log shows that the work has begun, and has not succeeded yet. */
  isUnfinished(): boolean;
  /** Waits for the right result after the fault, and describes it. Rejects if it does not come. */
  finish(): Promise<string>;
}

export interface Provocation<Site> extends Strike<Site> {
  /** Takes the locks that keep the work from ending. They are released once the fault has begun. */
  readonly locks: AsyncDisposableStack;
}

/** What is done to the nodes. */
export interface Disruption<Site> {
  readonly title: string;
  /** Returns the function that ends it, which says whether it was seen to take effect. */
  begin(site: Site, ids: readonly string[]): Promise<() => Promise<boolean>>;
}

/** Its variants are `ROLE-DISRUPTION`, such as `donor-kill`. The role `all` is every node. */
export function aimedAt<Site extends NemesisSite>(
  provoke: (provocation: Provocation<Site>) => Promise<ProvokedWork>,
  disruptions: Readonly<Record<string, Disruption<Site>>>,
): Nemesis<Site> {
  return {
    async strike(strike): Promise<StruckFault> {
      const { site, variant } = strike;
      const [role = '', ...name] = variant.split('-');
      const disruption = disruptions[name.join('-')];
      if (disruption === undefined) throw new Error(`no such variant: ${variant}`);
      const atMs = performance.now();
      await using locks = new AsyncDisposableStack();
      const work = await provoke({ ...strike, locks });
      const ids = site.nodes
        .map(({ id }) => id)
        .filter((id) => role === 'all' || id === work.roles[role]);
      const heal = await disruption.begin(site, ids);
      const isHit = work.isUnfinished();
      const when = isHit ? `while ${work.text}` : `too late for the time when ${work.text}`;
      const headline = `${disruption.title} ${ids.join(', ')}, ${when}`;
      return {
        atMs,
        isHit,
        headline,
        detail: headline,
        confirmed: ids.length > 0,
        isMajorityWhole: 2 * (ids.length + Number(work.isNodeDown ?? false)) < site.nodes.length,
        end: async (): Promise<Observation> => {
          const tookEffect = await heal();
          const result = await work.finish();
          const back = await allNodesBack(site);
          return {
            atMs: back.atMs,
            headline: `${result}. ${back.headline}`,
            detail: `${tookEffect ? '' : 'the fault was NOT seen; '}${result}; ${back.detail}`,
            confirmed: tookEffect && back.confirmed,
          };
        },
      };
    },
  };
}
