import type { PendingReseed } from './core/repair-types.ts';
import type { Ruling } from './core/verdict.ts';
import type { RebuildHistory } from './rebuild-history.ts';

interface RepairNeeds {
  readonly reseed: PendingReseed | null;
  readonly damage: string | null;
}

/** What repairs share with verification, and keep across restarts. */
export interface RepairRecords {
  /** The content of `verification.json`. It is loaded before the bridge opens. */
  readonly saved: {
    readonly record: RepairNeeds & {
      readonly verifiedIndex: number;
      readonly disputes: readonly { readonly ruling: Ruling }[];
      readonly differsIn: readonly string[];
      readonly doubt: object | null;
      readonly ledUpTo: number | null;
    };
    apply(transition: RepairNeeds & { readonly kind: 'repair-changed' }): void;
    save(): Promise<void>;
  };
  readonly rebuilds: Pick<RebuildHistory, 'add' | 'earlierOf'>;
  /** The log index of the first statement that is not verified on this node. */
  firstUnverified(): number | null;
}
