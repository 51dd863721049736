import { type Check, simpleCheck } from '../../../cli/fault-test/checks/check.ts';
import type { FaultEvent } from '../../../cli/fault-test/nemesis/site.ts';
import { countEvents, type NodeEventName } from '../../../cli/fault-test/node-events.ts';
import { aimedNames } from '../nemesis/catalogue.ts';

const countedEvents: readonly NodeEventName[] = [
  'log-compacted',
  'clone-begun',
  'clone-received',
  'rows-repaired',
  'applier-retries',
  'transaction-replaced',
];

/** Counts the work that aimed faults have hit. A nemesis that never hit has tested nothing. */
export function hitsCheck(events: readonly Pick<FaultEvent, 'nemesis' | 'isHit'>[]): Check {
  const rows = aimedNames.map((name) => {
    const aimed = events.filter(({ nemesis, isHit }) => nemesis === name && isHit !== undefined);
    return { name, aimed: aimed.length, hits: aimed.filter(({ isHit }) => isHit).length };
  });
  return simpleCheck({
    group: 'non-vacuity',
    name: 'hit by aimed faults',
    summary: rows.map(({ name, aimed, hits }) => `${name} ${hits} of ${aimed}`).join(', '),
    counts: Object.fromEntries(rows.map(({ name, hits }) => [name, hits])),
    violations: rows
      .filter(({ aimed, hits }) => aimed > 0 && hits === 0)
      .map(({ name }) => `every fault that was aimed at a ${name} has missed`),
  });
}

/** Reports how much the nodes have copied and repaired, for whatever reason. */
export function loggedWorkCheck(logs: string): Check {
  const counts = countedEvents.map((event) => [event, countEvents(logs, event)] as const);
  return simpleCheck({
    group: 'non-vacuity',
    name: 'logged by the nodes',
    summary: counts.map(([event, count]) => `${event} ${count}`).join(', '),
    counts: Object.fromEntries(counts),
    violations: [],
  });
}
