import { counted } from '../../base/counted.ts';
import { paintOf } from '../../base/paint.ts';
import { fineSpanText } from '../../base/span-text.ts';
import { visibleLine } from '../../base/visible-text.ts';
import type { ClusterSummary } from '../../node/cluster/status/cluster-summary.ts';
import type { NodeNotice } from '../../node/cluster/status/notices.ts';
import type { Problem } from '../../node/cluster/status/problems.ts';
import { asTyped } from './own-command.ts';

/** Output is wrapped to this width, which every terminal has. */
export const columnsMax = 80;

interface RenderOptions {
  readonly colours: boolean;
  readonly nowMs: number;
}

/**
 * The first line of `status`: whether writes are possible, since when, and how many nodes may fail.
 */
export function renderHeadline(summary: ClusterSummary, options: RenderOptions): string {
  const isWell = summary.areWritesPossible && summary.leaders.length < 2;
  const text = wrap(headline(summary, options.nowMs)).join('\n');
  return paintOf(options.colours)(isWell ? 'green' : 'red', text);
}

/** Each problem with what to do about it. Empty when there is none. */
export function renderProblems(problems: readonly Problem[], options: RenderOptions): string {
  return problems.map((problem) => renderProblem(problem, options)).join('\n\n');
}

export function renderNotices(notices: readonly NodeNotice[]): string {
  return notices
    .flatMap(({ node, text }) => wrap(`Note on ${node}: ${oneLine(text)}.`, '  '))
    .join('\n');
}

function headline(summary: ClusterSummary, nowMs: number): string {
  const { areWritesPossible, leaders, primary, failuresSurvived, reason } = summary;
  if (leaders.length > 1) {
    return `${leaders.length} nodes lead, ${leaders.join(' and ')}: possible split brain, see below.`;
  }
  const since = sinceText(summary.since, nowMs);
  if (!areWritesPossible)
    return `No writes${since}: ${oneLine(reason ?? 'the reason is unknown')}.`;
  return `Writes are possible on ${primary}${since}. ${mayFail(failuresSurvived)}${zonesText(summary)}${slowFailover(summary)}`;
}

function zonesText({ criticalZones }: ClusterSummary): string {
  if (criticalZones === undefined) return '';
  return criticalZones.length === 0
    ? ' Writes survive the loss of any one zone.'
    : ` The loss of zone ${criticalZones.join(' or ')} would stop writes.`;
}

/** A shorter catch-up is not worth mentioning, because an election takes about as long. */
const takeOverSecondsMin = 2;

function slowFailover({ takeOverSeconds = 0 }: ClusterSummary): string {
  if (takeOverSeconds < takeOverSecondsMin) return '';
  return ` Replicas are behind: a failover now would wait about ${fineSpanText(1000 * takeOverSeconds)}.`;
}

export function mayFail(nodes: number): string {
  if (nodes === 0) return 'No further node may fail.';
  return `${counted(nodes, 'more node')} may fail.`;
}

const dayMs = 86_400_000;

/** ` since 17:52 UTC (5 min)`; with the date if it is more than a day ago. */
function sinceText(since: string | null, nowMs: number): string {
  if (since === null) return '';
  const agoMs = Math.max(0, nowMs - Date.parse(since));
  const time = `${since.slice(11, 16)} UTC`;
  const at = agoMs < dayMs ? time : `${since.slice(0, 10)} ${time}`;
  return ` since ${at} (${fineSpanText(agoMs)})`;
}

function renderProblem({ nodes, text, advice, command }: Problem, options: RenderOptions): string {
  const who = nodes.join(', ');
  const [first = '', ...others] = wrap(`${who}: ${oneLine(text)}.`, '  ');
  const painted =
    paintOf(options.colours)('yellow', first.slice(0, who.length)) + first.slice(who.length);
  const steps = wrap(`  ${advice}`, '  ');
  return [painted, ...others, ...steps, ...wrapCommand(asTyped(command))].join('\n');
}

/** Errors of MySQL may have several lines, and end with a full stop. */
function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ').trim().replace(/\.$/, '');
}

/**
 * Wraps one line between words. A long word, such as a path, stays whole so that it can be copied.
 */
export function wrap(text: string, indent = ''): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of visibleLine(text).split(/(?<=\S) /)) {
    const longer = line === '' ? word : `${line} ${word}`;
    if (longer.length <= columnsMax || line === '') {
      line = longer;
    } else {
      lines.push(line);
      line = `${indent}${word}`;
    }
  }
  return [...lines, line];
}

const commandIndent = '    ';

/** Wraps a command with backslashes, so that it can still be pasted into a shell. */
function wrapCommand(command: string): string[] {
  const lines: string[] = [];
  let line = commandIndent;
  for (const word of visibleLine(command).split(' ')) {
    const isFirst = line.trim() === '';
    // Leave space for the trailing backslash.
    if (!isFirst && line.length + word.length + 3 > columnsMax) {
      lines.push(`${line} \\`);
      line = `${commandIndent}  ${word}`;
    } else {
      line += isFirst ? word : ` ${word}`;
    }
  }
  return [...lines, line];
}
