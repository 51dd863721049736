import { type ComponentChildren, h } from 'preact';
import type { Problem } from '../../cluster/status/problems.ts';
import { clockText, countText, durationText, sentence } from './format.ts';
import { Command, icon, section, type Tone } from './parts.ts';
import type { PageStore, SummarizedCluster } from './store.ts';

// The top of the page: whether writes are possible, how many nodes may fail, and the problems.

interface Verdict {
  readonly tone: Tone;
  readonly title: string;
  readonly detail: ComponentChildren;
  readonly aside?: ComponentChildren;
}

export function headline(store: PageStore, signIn: () => void): ComponentChildren {
  const { cluster } = store;
  const { tone, title, detail, aside } =
    cluster !== null && store.isCurrent(cluster)
      ? verdictOf(cluster.value, store.nowMs)
      : unknownVerdict(store, signIn);
  return h(
    'section',
    { id: 'headline', class: `card ${tone}` },
    icon(tone),
    h('div', { class: 'verdict' }, h('h1', { 'aria-live': 'polite' }, title), h('p', null, detail)),
    aside,
  );
}

function verdictOf(cluster: SummarizedCluster, nowMs: number): Verdict {
  const { areWritesPossible, leaders, primary, reason, since, failuresSurvived, problems } =
    cluster.summary;
  if (leaders.length > 1) {
    const detail = `${leaders.join(' and ')} claim to lead. If this lasts, it is split brain.`;
    return { tone: 'error', title: `${leaders.length} nodes lead`, detail };
  }
  // The primary has recorded `since` on its own clock, and the clock of this node may be wrong.
  const member = cluster.nodes.find(({ id }) => id === primary);
  const clockMs = (member?.kind === 'reached' ? member.status.clockMs : null) ?? nowMs;
  const lasted = since === null ? '' : ` for ${durationText(clockMs - Date.parse(since))}`;
  if (!areWritesPossible) {
    const why = sentence(reason ?? 'the reason is unknown');
    const detail = lasted === '' ? why : `${why} Writes have been down${lasted}.`;
    return { tone: 'error', title: 'No writes are possible', detail };
  }
  const hasNoSpare = failuresSurvived === 0 && cluster.nodes.length > 1;
  return {
    tone: hasNoSpare || problems.length > 0 ? 'warn' : 'good',
    title: 'Writes are possible',
    detail: `${primary} has been the primary${lasted}. ${problemsText(problems.length)}${zonesText(cluster.summary)}`,
    aside: h(
      'p',
      { class: 'margin' },
      h('strong', null, failuresSurvived),
      ` more ${failuresSurvived === 1 ? 'node' : 'nodes'} may fail`,
    ),
  };
}

function zonesText({ criticalZones = [] }: SummarizedCluster['summary']): string {
  if (criticalZones.length === 0) return '';
  return ` The loss of zone ${criticalZones.join(' or ')} would stop writes.`;
}

function problemsText(count: number): string {
  if (count === 0) return 'There are no problems.';
  return `There ${count === 1 ? 'is' : 'are'} ${countText(count, 'problem')}.`;
}

/** Says nothing about the cluster, which may well be working without this node. */
function unknownVerdict(store: PageStore, signIn: () => void): Verdict {
  const { cluster, failure } = store;
  if (failure?.kind === 'unauthorized') {
    return {
      tone: 'neutral',
      title: 'Sign in to see this cluster',
      detail: 'From another host, this node shows its status only to an administrator.',
      aside: h('button', { type: 'button', class: 'main', onClick: signIn }, 'Sign in'),
    };
  }
  const node = cluster?.value.askedNode ?? 'this node';
  const title = failure === null ? `Waiting for ${node}` : `No contact with ${node}`;
  if (cluster === null)
    return { tone: 'neutral', title, detail: sentence(failure?.reason ?? 'loading') };
  const age = durationText(Date.now() - cluster.atMs);
  const detail = `The state of the cluster is unknown. What you see below is from ${clockText(cluster.atMs)}, ${age} ago.`;
  return { tone: 'neutral', title, detail, aside: otherPages(store, node) };
}

function otherPages({ lastStatus }: PageStore, own: string): ComponentChildren {
  const links = [...lastStatus].flatMap(([id, { value }]) =>
    id === own || value.admin === undefined
      ? []
      : h('a', { class: 'button', href: `${location.protocol}//${value.admin}/` }, `Open ${id}`),
  );
  return h('nav', { 'aria-label': 'The pages of the other nodes' }, links);
}

export function problemList(
  problems: readonly Problem[],
  staleNotice: string | null,
): ComponentChildren {
  if (problems.length === 0) return null;
  const items = problems.map(({ code, level, nodes, text, advice, command }) =>
    h(
      'li',
      { class: `card ${level}` },
      icon(level === 'info' ? 'neutral' : level),
      h(
        'div',
        null,
        h('h3', null, nodes.join(', '), ' ', h('code', null, code)),
        h('p', null, sentence(text)),
        h('p', { class: 'note' }, advice),
        h(Command, { line: command }),
      ),
    ),
  );
  return section({ title: 'Problems', staleNotice }, h('ul', null, items));
}
