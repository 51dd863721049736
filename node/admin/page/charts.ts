import { type ComponentChildren, h } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterSample } from '../../cluster/timeline/samples.ts';
import { clockText, countText, figureText, gibibyte } from './format.ts';
import { type ChartMark, marksMax, marksOf } from './marks.ts';
import { choice, section } from './parts.ts';
import { lineColours, Plot } from './plot.ts';
import type { PageStore } from './store.ts';

// Four charts on one time axis, with the events of the history marked on them.

type Read = (sample: ClusterSample) => number | null | undefined;

interface ChartSpec {
  readonly title: string;
  readonly unit: string;
  readonly topMin: number;
  readonly lines: readonly (readonly [name: string, read: Read])[];
}

/** No line is drawn across a longer time without a sample, and no older sample is current. */
const gapMsMin = 15_000;
const spans = [
  ['5 min', 300_000],
  ['15 min', 900_000],
  ['1 hour', 3_600_000],
] as const;

function specsOf(ids: readonly string[]): readonly ChartSpec[] {
  const perNode = (read: (node: ClusterSample['nodes'][number]) => number | null) =>
    ids.map((id): readonly [string, Read] => [
      id,
      ({ nodes }) => nodes.filter((node) => node.id === id).map(read)[0],
    ]);
  return [
    {
      title: 'Commits',
      unit: 'per second',
      topMin: 10,
      lines: [['', ({ commits }) => commits?.perSecond]],
    },
    {
      title: 'Commit latency',
      unit: 'ms to a majority',
      topMin: 2,
      lines: [
        ['median', ({ commits }) => commits?.p50Ms],
        ['p99', ({ commits }) => commits?.p99Ms],
      ],
    },
    { title: 'Replica lag', unit: 'seconds', topMin: 2, lines: perNode((node) => node.lagSeconds) },
    {
      title: 'Free disk space',
      unit: 'GiB',
      topMin: 1,
      lines: perNode(({ freeBytes }) => freeBytes && freeBytes / gibibyte),
    },
  ];
}

interface ChartsOptions {
  readonly store: PageStore;
  readonly ids: readonly string[];
  readonly staleNotice: string | null;
}

export function Charts({ store, ids, staleNotice }: ChartsOptions): ComponentChildren {
  const [spanMs, setSpanMs] = useState<number>(spans[1][1]);
  const [pointedMs, onPoint] = useState<number | null>(null);
  const toMs = Math.ceil(store.nowMs / 1000) * 1000;
  // A node that has just started has few samples, which then fill the width.
  const firstMs = Math.min(store.samples[0]?.atMs ?? toMs, toMs - 60_000);
  const fromMs = Math.max(toMs - spanMs, firstMs);
  const samples = withGaps(store.samples.filter(({ atMs }) => atMs >= fromMs - gapMsMin));
  const marks = marksOf(store.events, { fromMs, toMs });
  const shown = nearest(samples, pointedMs ?? toMs, gapMsMin);
  const timesMs = samples.map(({ atMs }) => atMs);
  const charts = specsOf(ids).map((spec) => {
    const lines = spec.lines.map(([name, read]) => ({
      name,
      values: samples.map((sample) => read(sample) ?? null),
    }));
    return h(
      'figure',
      { class: 'card' },
      caption(spec, shown),
      h(Plot, { timesMs, lines, fromMs, toMs, topMin: spec.topMin, marks, onPoint }),
    );
  });
  const aside = choice<number>('Time span', spans, spanMs, setSpanMs);
  return section(
    { title: 'Activity', aside, staleNotice },
    h('div', { class: 'charts' }, charts),
    pointerCaption(
      pointedMs,
      pointedMs === null ? null : nearest(marks, pointedMs, (toMs - fromMs) / marksMax / 2),
    ),
  );
}

/** The title, and the value of each line now or under the pointer. */
function caption(
  { title, unit, lines }: ChartSpec,
  shown: ClusterSample | null,
): ComponentChildren {
  const entries = lines.map(([name, read], index) => {
    const value = shown && read(shown);
    return h(
      'li',
      { class: name === '' ? '' : `line line-${index % lineColours}` },
      `${name} `,
      h('b', null, typeof value === 'number' ? figureText(value) : '–'),
    );
  });
  return h(
    'figcaption',
    null,
    h('h3', null, title, h('span', { class: 'note' }, ` ${unit}`)),
    h('ul', null, entries),
  );
}

function pointerCaption(pointedMs: number | null, mark: ChartMark | null): ComponentChildren {
  const hint = 'Dots mark events of the history. Point below one to read it.';
  const time = pointedMs === null ? hint : `Values at ${clockText(pointedMs)}`;
  const others = mark?.others ? ` (and ${countText(mark.others, 'more event')})` : '';
  const text = mark === null ? time : `${clockText(mark.atMs)} · ${mark.text}${others}`;
  return h('p', { class: 'note pointed' }, text);
}

function withGaps(samples: readonly ClusterSample[]): ClusterSample[] {
  return samples.flatMap((sample, index) => {
    const isLast = (samples[index + 1]?.atMs ?? 0) - sample.atMs > gapMsMin;
    return isLast ? [sample, { atMs: sample.atMs + 1, commits: null, nodes: [] }] : [sample];
  });
}

function nearest<Item extends { readonly atMs: number }>(
  items: readonly Item[],
  atMs: number,
  distanceMsMax: number,
): Item | null {
  const distance = (item: Item): number => Math.abs(item.atMs - atMs);
  const near = items.filter((item) => distance(item) <= distanceMsMax);
  return near.sort((left, right) => distance(left) - distance(right))[0] ?? null;
}
