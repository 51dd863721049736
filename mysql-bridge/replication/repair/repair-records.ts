import type { PendingReseed } from './core/repair-types.ts';
import type { Ruling } from './core/verdict.ts';
import type { RebuildHistory } from './rebuild-history.ts';

/** What repairs share with verification, and keep across restarts. */
export interface RepairRecords {
  /** The content of `verification.json`. It is loaded before the bridge opens. */
  readonly saved: {
    readonly verifiedIndex: number;
    readonly disputes: readonly { readonly ruling: Ruling }[];
    readonly differsIn: readonly string[];
    readonly doubt: object | null;
    reseed: PendingReseed | null;
    damage: string | null;
    save(): Promise<void>;
  };
  readonly rebuilds: Pick<RebuildHistory, 'add' | 'earlierOf'>;
  /** The log index of the first statement that is not verified on this node. */
  firstUnverified(): number | null;
}
