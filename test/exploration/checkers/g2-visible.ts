import { contentOf, errantWaiting, transactionsIn } from '../node-state.ts';
import { textOf } from '../text.ts';
import type { Checker } from './checker.ts';

/**
 * HAZARDS G2: every client write that is visible in an engine, running or stopped, is committed in
 * Raft with the same content, and not only the same GTID. G5 covers writes that bypass the log.
 */
export const g2Visible: Checker = {
  property: 'G2',
  onNode: ({ node }, { ledger }) => {
    const committed = transactionsIn(ledger);
    const early = node.engine.find(
      (each) => contentOf(each) < errantWaiting && !committed.includes(each),
    );
    return early === undefined ? null : `the engine shows ${textOf(early)}, not committed in Raft`;
  },
};
