import { paintOf } from '../../base/paint.ts';
import { visibleLine } from '../../base/visible-text.ts';
import type { TimelineEvent } from '../../node/cluster/timeline/timeline-event.ts';
import { timeText } from '../text/time-text.ts';

// The widths are fixed, so that the lines of `--follow` stay aligned with those before them.

const styles = { warn: 'yellow', error: 'red' } as const;

export interface HistoryStyle {
  readonly colours: boolean;
  /** The width of the terminal; lines are not wrapped without one. */
  readonly columns: number | null;
}

/** The first line of `binraft history`. It names the time zone of this host. */
export function historyHeader(nowMs: number, { colours }: HistoryStyle): string {
  const line = prefixOf(`time (${timeText(nowMs).slice(-6)})`, 'term', 'kind').concat('event');
  return paintOf(colours)('bold', line);
}

export function eventLine(event: TimelineEvent, { colours, columns }: HistoryStyle): string {
  const { at, term, kind, level, text, by } = event;
  const prefix = prefixOf(timeText(at).slice(0, 19), term === 0 ? '-' : String(term), kind);
  const sentence = visibleLine(`${text}${by === undefined ? '' : ` (by ${by})`}`);
  const width = Math.max(30, (columns ?? Number.POSITIVE_INFINITY) - prefix.length);
  const line = prefix + wrapped(sentence, width).join(`\n${' '.repeat(prefix.length)}`);
  return level in styles ? paintOf(colours)(styles[level as keyof typeof styles], line) : line;
}

function prefixOf(time: string, term: string, kind: string): string {
  return `${time.padEnd(19)}  ${term.padStart(4)}  ${kind.padEnd(8)}  `;
}

function wrapped(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= width)
      lines.splice(-1, 1, `${last} ${word}`);
    else lines.push(word);
  }
  return lines;
}
