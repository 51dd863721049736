import { auditComparison } from './audit.ts';
import { bulkComparison } from './bulk.ts';
import { changesComparison } from './changes.ts';
import { commitComparison } from './commit.ts';
import type { MakeComparison } from './comparison.ts';
import { cutoverComparison } from './cutover.ts';
import { dataGrowthComparison } from './data-growth.ts';
import { failoverComparison } from './failover.ts';
import { flowComparison } from './flow.ts';
import { followComparison } from './follow.ts';
import { growthComparison } from './growth.ts';
import { loginsComparison } from './logins.ts';
import { neighboursComparison } from './neighbours.ts';
import { raftComparison } from './raft.ts';
import { readsComparison } from './reads.ts';
import { recoveryComparison } from './recovery.ts';
import { releaseComparison } from './release.ts';
import { switchoverComparison } from './switchover.ts';
import { tlsComparison } from './tls.ts';
import { warmingComparison } from './warming.ts';

/** Every comparison, by its name on the command line, in the order of a whole run. */
export const comparisons: ReadonlyMap<string, MakeComparison> = new Map([
  ['commit', commitComparison],
  ['bulk', bulkComparison],
  ['reads', readsComparison],
  ['tls', tlsComparison],
  ['logins', loginsComparison],
  ['neighbours', neighboursComparison],
  ['raft', raftComparison],
  ['failover', failoverComparison],
  ['recovery', recoveryComparison],
  ['warming', warmingComparison],
  ['audit', auditComparison],
  ['switchover', switchoverComparison],
  ['flow', flowComparison],
  ['growth', growthComparison],
  ['data-growth', dataGrowthComparison],
  ['changes', changesComparison],
  ['follow', followComparison],
  ['cutover', cutoverComparison],
  ['release', releaseComparison],
]);

const onlyIfNamed: readonly string[] = [
  'bulk',
  'logins',
  'recovery',
  'warming',
  'audit',
  'follow',
  'cutover',
  'release',
];

/** A run that names none has these. */
export const usualComparisons: readonly string[] = [...comparisons.keys()].filter(
  (name) => !onlyIfNamed.includes(name),
);
