import type { TimelineEvent } from '../../cluster/timeline/timeline-event.ts';

// Chooses what the charts show of the history, so that many events do not hide the data.

export interface ChartMark extends Pick<TimelineEvent, 'level' | 'text'> {
  readonly atMs: number;
  /** How many other events are too close to have a mark of their own. */
  readonly others: number;
  readonly hasLine: boolean;
}

/** This many dots fit across a chart on a phone. */
export const marksMax = 30;
const linesMax = 4;
const ranks = { error: 0, warn: 1, info: 2 } as const;
/** Only these kinds get a mark. Events of other kinds occur together with one of these. */
const markedKinds: readonly string[] = [
  'election',
  'members',
  'problem',
  'rebuild',
  'settings',
  'snapshot',
  'writes',
];

/**
 * Events that are close in time share the mark of the most severe one. The most severe levels also
 * get vertical lines, as long as that gives at most `linesMax` lines.
 */
export function marksOf(
  events: readonly Pick<TimelineEvent, 'at' | 'kind' | 'level' | 'text'>[],
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
): readonly ChartMark[] {
  const worstFirst = events
    .filter(({ kind }) => markedKinds.includes(kind))
    .map(({ at, level, text }) => ({ atMs: Date.parse(at), level, text, others: 0 }))
    .filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)
    .sort((left, right) => ranks[left.level] - ranks[right.level]);
  const marks: typeof worstFirst = [];
  for (const event of worstFirst) {
    const close = marks.find(
      ({ atMs }) => Math.abs(atMs - event.atMs) <= (toMs - fromMs) / marksMax,
    );
    if (close === undefined) marks.push(event);
    else close.others += 1;
  }
  const crowdedLevel = marks[linesMax]?.level;
  return marks.map((mark, at) => ({
    ...mark,
    hasLine: at < linesMax && mark.level !== crowdedLevel,
  }));
}
