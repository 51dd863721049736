import type { ChildProcess } from 'node:child_process';
import type { Release } from './release.ts';

export interface Site {
  /** A healthy cluster of three nodes, before and after each step. */
  readonly db: Release;
  readonly dns: ChildProcess;
}

export type Step = (site: Site) => Promise<void>;
