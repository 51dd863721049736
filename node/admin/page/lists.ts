import { type ComponentChildren, h } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterSessions } from '../../cluster/status/session-report.ts';
import type { TimelineEvent } from '../../cluster/timeline/timeline-event.ts';
import { clockText, countText, dayText, durationText, printable, timeZone } from './format.ts';
import { choice, section } from './parts.ts';
import type { PageStore } from './store.ts';

// The history and the sessions.

interface ListOptions {
  readonly store: PageStore;
  readonly staleNotice: string | null;
}

const rowsAtFirst = 12;
const rowsPerStep = 100;
const filters = [
  ['All', false],
  ['Warnings and errors', true],
] as const;

export function History({ store, staleNotice }: ListOptions): ComponentChildren {
  const [isFiltered, setFiltered] = useState(false);
  const [rowsMax, setRowsMax] = useState(rowsAtFirst);
  const events = store.events.filter(({ level }) => !isFiltered || level !== 'info');
  const days = Map.groupBy(events.slice(-rowsMax).reverse(), ({ at }) => dayText(Date.parse(at)));
  const missing = store.history?.value.missing.map(({ id }) => id) ?? [];
  const content = h(
    'div',
    { class: 'card list' },
    [...days].map(([day, list]) => [
      h('h3', { class: 'note' }, `${day} · ${timeZone}`),
      h('ol', null, list.map(eventRow)),
    ]),
    events.length === 0 && h('p', { class: 'note' }, 'There are no such events.'),
    missing.length > 0 &&
      h('p', { class: 'note' }, `The newest events of ${missing.join(' and ')} may be missing.`),
    moreButton(events.length - rowsMax, 'older event', () => setRowsMax(rowsMax + rowsPerStep)),
  );
  const aside = choice<boolean>('Events to show', filters, isFiltered, setFiltered);
  return section({ title: 'History', aside, staleNotice }, content);
}

function eventRow({ id, at, node, term, kind, level, text, by }: TimelineEvent): ComponentChildren {
  const title = `Recorded by ${node} in term ${term}`;
  return h(
    'li',
    { key: id, class: level },
    h('time', { dateTime: at, title }, clockText(Date.parse(at))),
    h(
      'span',
      { class: 'kind' },
      kind,
      level !== 'info' && h('span', { class: 'unseen' }, ` ${level}`),
    ),
    h('p', null, printable(text), by && h('span', { class: 'note' }, ` by ${printable(by)}`)),
  );
}

function moreButton(count: number, noun: string, onClick: () => void): ComponentChildren {
  if (count <= 0) return null;
  const text = `Show ${countText(Math.min(count, rowsPerStep), noun)}`;
  return h('button', { type: 'button', class: 'more', onClick }, text);
}

const sessionHeaders = ['Account', 'Client', 'Node', 'Port', 'TLS', 'Age', 'ID'];

export function Sessions(
  options: ListOptions & { readonly signIn: () => void },
): ComponentChildren {
  const { store, staleNotice, signIn } = options;
  const [rowsMax, setRowsMax] = useState(rowsAtFirst);
  const cluster = store.sessions?.value;
  if (cluster === undefined) {
    const invitation = h(
      'div',
      { class: 'card invitation' },
      h('p', { class: 'note' }, 'Only an administrator can see who is connected.'),
      h('button', { type: 'button', onClick: signIn }, 'Sign in'),
    );
    return section({ title: 'Sessions', staleNotice: null }, invitation);
  }
  const rows = sessionRows(cluster);
  const table = h(
    'table',
    null,
    h(
      'thead',
      null,
      h(
        'tr',
        null,
        sessionHeaders.map((text) => h('th', { scope: 'col' }, text)),
      ),
    ),
    h('tbody', null, rows.slice(0, rowsMax)),
  );
  const content = h(
    'div',
    { class: 'card list' },
    rows.length === 0
      ? h('p', { class: 'note' }, 'Nobody is connected.')
      : h(
          'div',
          { class: 'scroller', tabIndex: 0, role: 'group', 'aria-label': 'Sessions' },
          table,
        ),
    sessionRemarks(cluster).map((text) => h('p', { class: 'note' }, text)),
    moreButton(rows.length - rowsMax, 'more session', () => setRowsMax(rowsMax + rowsPerStep)),
  );
  return section({ title: 'Sessions', staleNotice }, content);
}

function sessionRows({ nodes }: ClusterSessions): ComponentChildren[] {
  return nodes.flatMap((node) =>
    (node.kind === 'reached' ? node.report.sessions : []).map((session) => {
      const { user, client, port, isSecure, ageMs, connectionId } = session;
      const tls = isSecure ? 'yes' : 'no';
      const cells = [
        printable(user),
        client,
        node.id,
        port,
        tls,
        durationText(ageMs),
        connectionId,
      ];
      return h(
        'tr',
        null,
        cells.map((cell) => h('td', null, cell)),
      );
    }),
  );
}

function sessionRemarks({ nodes }: ClusterSessions): string[] {
  return nodes.flatMap((node) => {
    if (node.kind === 'unreachable') return [`${node.id} does not answer.`];
    const left = node.report.total - node.report.sessions.length;
    return left === 0 ? [] : [`${node.id} has ${countText(left, 'other session')} too.`];
  });
}
