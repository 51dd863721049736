import { htmlReport } from '../../check-history/report/html-report.ts';
import { escaped } from '../../check-history/report/timeline-svg.ts';
import type { Check } from '../checks/check.ts';
import type { CheckedRun } from '../checks/check-run.ts';
import type { RunVerdict } from '../checks/verdict.ts';
import { rankChecks, verdictOf } from '../checks/verdict.ts';
import { type Buckets, bucketsOf } from './buckets.ts';
import { gapChart } from './gap-chart.ts';
import { leaderSpans } from './leader-spans.ts';
import { pageScript } from './page-script.ts';
import { pageStyle } from './page-style.ts';
import { figuresOf, verdictSentences } from './result-text.ts';
import {
  clockText,
  durationText,
  gapsText,
  outcomeWord,
  type RunSummary,
  summaryOf,
} from './summary.ts';
import { timelineSvg } from './timeline.ts';

const violationsShownMax = 5;
const pausesShownMax = 10;

/** Renders the run as one self-contained page. `title` says what was run. */
export function reportPage(run: CheckedRun, title: string): string {
  const summary = summaryOf(run);
  const buckets = bucketsOf(run.operations, run.stoppedMs);
  const verdict = verdictOf(run);
  return [
    '<!doctype html>',
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">',
    `<title>${escaped(`${verdict.verdict}: ${title}`)}</title><style>${pageStyle}</style></head><body>`,
    `<header><h1><span class="${verdict.verdict}">${verdictSentences[verdict.verdict]}</span></h1><p class="about">${escaped(title)}</p>`,
    `${tiles(verdict)}</header><main>`,
    problemSection(verdict),
    `<h2>Timeline</h2><div class="panel">${legend(run)}${timelineSvg(run, buckets, verdict.pauses)}<p id="reading" aria-live="polite">Point at the timeline, or focus it and use the arrow keys.</p>`,
    '<p class="note">The clients compete for the same rows, so some operations are rolled back or match no row even without a fault.</p></div>',
    pauseSection(verdict),
    gapSection(run, summary),
    `<h2>Checks</h2><div class="panel">${checkTable(rankChecks(run.checks))}</div>`,
    ...anomalySections(run),
    faultSection(run),
    `</main><script type="application/json" id="data">${dataOf(run, buckets)}</script><script>${pageScript}</script></body></html>`,
    '',
  ].join('\n');
}

function tiles(verdict: RunVerdict): string {
  const items = figuresOf(verdict).map(
    ([name, value, note]) => `<li>${name}<b>${value}</b>${escaped(note)}</li>`,
  );
  return `<ul class="tiles">${items.join('')}</ul>`;
}

function problemSection({ problems }: RunVerdict): string {
  const items = problems.map(({ check, isViolation, text, examples }) => {
    const notes = examples.map((example) => `<div class="note">${escaped(example)}</div>`);
    return `<li><b class="${isViolation ? 'failed' : 'inconclusive'}">Check "${escaped(check)}": ${escaped(text)}</b>${notes.join('')}</li>`;
  });
  if (items.length === 0) return '';
  return `<h2>Problems, the worst first</h2><div class="panel"><ol class="problems">${items.join('')}</ol></div>`;
}

function pauseSection({ pauses }: RunVerdict): string {
  const rows = pauses
    .slice(0, pausesShownMax)
    .map(({ atMs, ms, faults }) => timedRow(atMs, ms, escaped(faults.join('. '))));
  return timedTable('Longest pauses without an acknowledged write', rows);
}

function faultSection({ faults, stoppedMs }: CheckedRun): string {
  const rows = faults.map(({ beginMs, endMs, headline, name, detail }) =>
    timedRow(
      beginMs,
      (endMs ?? stoppedMs) - beginMs,
      `<span title="${escaped(detail)}">${escaped(headline ?? name)}</span>`,
    ),
  );
  return timedTable('Faults', rows);
}

function timedRow(atMs: number, lengthMs: number, html: string): string {
  return `<tr><td class="number">${clockText(atMs)}</td><td class="number">${durationText(lengthMs)}</td><td>${html}</td></tr>`;
}

function timedTable(heading: string, rows: readonly string[]): string {
  if (rows.length === 0) return '';
  const head = '<tr><th class="number">at</th><th class="number">length</th><th></th></tr>';
  return `<h2>${heading}</h2><div class="panel"><table><thead>${head}</thead><tbody>${rows.join('')}</tbody></table></div>`;
}

function legend({ faults, leaders }: CheckedRun): string {
  const faultKeys = [
    ['--fault', 'fault that leaves a majority'],
    ['--grave', 'no majority, or two faults'],
  ] as const;
  const keys = [
    ...(faults.length === 0 ? [] : faultKeys),
    ['--ok', 'succeeded'],
    ['--fail', 'refused or rolled back'],
    ['--info', 'outcome unknown'],
    ['--p50', 'median'],
    ['--p99', 'p99'],
    ['--max', 'maximum'],
  ] as const;
  const spans = keys.map(([colour, name]) => `<span style="--of: var(${colour})">${name}</span>`);
  if (leaders.length > 0) spans.push('<span class="striped">no primary</span>');
  return `<p class="legend">${spans.join('')}</p>`;
}

function gapSection({ failovers }: CheckedRun, summary: RunSummary): string {
  const heading = '<h2>Pause per failover</h2>';
  if (failovers.length === 0) return '';
  const keys =
    '<p class="legend"><span style="--of: var(--fault)">a majority could serve</span><span style="--of: var(--grave)">no majority, or two faults</span></p>';
  const texts = [
    'The longest time without an acknowledged write around each change of the primary.',
    `While a majority could serve: ${gapsText(summary.writeGapOfMajorityMs)}.`,
  ];
  return `${heading}<div class="panel">${keys}<p class="note">${texts.join(' ')}</p>${gapChart(failovers)}</div>`;
}

function checkTable(checks: readonly Check[]): string {
  const rows = checks.map((check) => {
    const shown = check.violations
      .slice(0, violationsShownMax)
      .map((text) => `<li>${escaped(text)}</li>`);
    if (check.violations.length > shown.length) shown.push('<li>and more</li>');
    const list = shown.length === 0 ? '' : `<ul>${shown.join('')}</ul>`;
    const count = (name: string): string => check.counts[name]?.toLocaleString('en') ?? '';
    return [
      `<tr><td class="name">${escaped(check.name)}</td>`,
      `<td><span class="word ${check.outcome}">${outcomeWord(check)}</span></td>`,
      `<td class="number">${count('operations')}</td><td class="number">${count('unknown')}</td>`,
      `<td>${escaped(check.summary)}${list}</td></tr>`,
    ].join('');
  });
  return `<table><thead><tr><th>check</th><th>verdict</th><th class="number">operations</th><th class="number">unknown</th><th></th></tr></thead><tbody>${rows.join('')}</tbody></table>`;
}

/** Embeds the page of `binraft check-history` for each stream that has an anomaly. */
function anomalySections(run: CheckedRun): readonly string[] {
  const sections = rankChecks(run.checks).flatMap((check) => {
    const operations = run.anomalousStreams.get(check.name);
    if (operations === undefined || check.anomalies.length === 0) return [];
    const page = htmlReport({
      file: check.name,
      model: check.name,
      isGuessed: false,
      history: { operations, nemesis: [] },
      verdict: {
        kind: 'invalid',
        anomalies: check.anomalies,
        counts: new Map(Object.entries(check.counts)),
      },
    });
    const names = [...new Set(check.anomalies.map(({ name }) => name))].join(', ');
    return [
      `<details open><summary>${escaped(check.name)}: ${escaped(names)}</summary><p class="why">${escaped(check.anomalies[0]?.explanation ?? '')}</p>`,
      `<iframe title="${escaped(`anomalies of ${check.name}`)}" loading="lazy" srcdoc="${escaped(page)}"></iframe></details>`,
    ];
  });
  return sections.length === 0 ? [] : ['<h2>Anomalies</h2>', ...sections];
}

/** The data for the page's script, escaped so that it cannot close its element. */
function dataOf(run: CheckedRun, { buckets, widthMs }: Buckets): string {
  const { stoppedMs } = run;
  const faults = run.faults.map(({ name, headline, beginMs, endMs }) => ({
    name: headline ?? name,
    beginMs,
    endMs,
  }));
  const leaders = leaderSpans(run.leaders, stoppedMs);
  return JSON.stringify({ stoppedMs, widthMs, buckets, faults, leaders }).replaceAll(
    '<',
    '\\u003c',
  );
}
