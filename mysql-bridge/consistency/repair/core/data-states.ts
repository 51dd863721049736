// How far a server's data is trusted, and what its node may do with it. A test holds the table in
// docs/concepts/data-states.md to this one.

/** `last-resort`: only if no node in a better state can. */
type Permission = 'yes' | 'last-resort' | 'no';

interface DataRules {
  /** `ranked`: it is one of the rules of leader placement, and others can outweigh it. */
  readonly mayLead: Permission | 'ranked';
  /** Whether it gets new sessions of the read-only port. */
  readonly mayServe: Permission;
  readonly mayBeCopied: Permission;
}

/** The best state comes first. */
const dataStates = [
  'trusted',
  'suspect',
  'in-doubt',
  'differs',
  'damaged',
  'stopped',
  'discarded',
] as const;
export type DataState = (typeof dataStates)[number];

export const dataRules: Readonly<Record<DataState, DataRules>> = {
  trusted: { mayLead: 'yes', mayServe: 'yes', mayBeCopied: 'yes' },
  suspect: { mayLead: 'ranked', mayServe: 'yes', mayBeCopied: 'last-resort' },
  'in-doubt': { mayLead: 'ranked', mayServe: 'yes', mayBeCopied: 'last-resort' },
  differs: { mayLead: 'last-resort', mayServe: 'last-resort', mayBeCopied: 'no' },
  // Every page of a copy is verified, so a copy cannot pass the damage on.
  damaged: { mayLead: 'last-resort', mayServe: 'last-resort', mayBeCopied: 'last-resort' },
  stopped: { mayLead: 'no', mayServe: 'last-resort', mayBeCopied: 'no' },
  discarded: { mayLead: 'no', mayServe: 'no', mayBeCopied: 'no' },
};

/** What a node reports about its data. One without MySQL lacks some of it. */
export interface DataFacts {
  /** See `RoleState`. */
  readonly role: string;
  readonly isReplicationStopped: boolean;
  readonly mayBeDamaged: boolean;
  readonly repair: { readonly cause: string | null; readonly damage: string | null } | undefined;
  readonly verification:
    | {
        readonly reseed: object | null;
        readonly differsIn?: readonly string[];
        readonly doubt?: object | null;
      }
    | undefined;
}

/** The worst state that applies. */
export function dataStateOf(facts: DataFacts): DataState {
  const { role, repair, verification } = facts;
  if (role === 'condemning' || role === 'rebuilding') return 'discarded';
  if (role === 'backing-off' || facts.isReplicationStopped) return 'stopped';
  if (repair?.damage) return 'damaged';
  if (verification?.reseed || verification?.differsIn?.length || repair?.cause === 'outvoted')
    return 'differs';
  if (verification?.doubt) return 'in-doubt';
  return facts.mayBeDamaged ? 'suspect' : 'trusted';
}

/** 0 for trusted data, and higher for each worse state. */
export function distrustOf(state: DataState): number {
  return dataStates.indexOf(state);
}

/** Negative if the left state is the better one. */
export function compareDataStates(left: DataState, right: DataState): number {
  return distrustOf(left) - distrustOf(right);
}

/** Whether a fault of the data is known, and not only possible. */
export function hasKnownFault(state: DataState): boolean {
  const { mayLead } = dataRules[state];
  return mayLead === 'last-resort' || mayLead === 'no';
}
