import { type ComponentChildren, Fragment, h, render } from 'preact';
import type { PageAction } from './actions.ts';
import { Charts } from './charts.ts';
import { Dialog } from './dialog.ts';
import { clockText } from './format.ts';
import { headline, problemList } from './headline.ts';
import { History, Sessions } from './lists.ts';
import { nodeList } from './nodes.ts';
import { PageStore, type Received, type SummarizedCluster } from './store.ts';

// The web page of a node. It runs in the browser, and is drawn again whenever the store changes.

const store = new PageStore(draw);
/** The open dialog. Without an action, it only signs in. */
let dialog: { readonly action: PageAction | null } | null = null;

store.start();
draw();

function draw(): void {
  const cluster = store.failure?.kind === 'unauthorized' ? undefined : store.cluster?.value;
  const shown = dialog;
  // The browser reports the closing of a dialog late, when the next one may be open already.
  const onClose = (): void => setDialog(dialog === shown ? null : dialog);
  document.title = cluster === undefined ? 'binraft' : `${cluster.askedNode} · binraft`;
  const page = h(
    Fragment,
    null,
    header(cluster),
    h('main', null, headline(store, signIn), cluster && sections(cluster)),
    dialog && h(Dialog, { key: dialog, store, action: dialog.action, onClose }),
  );
  render(page, document.body);
}

function setDialog(next: typeof dialog): void {
  dialog = next;
  draw();
}

function signIn(): void {
  setDialog({ action: null });
}

function header(cluster: SummarizedCluster | undefined): ComponentChildren {
  const own = cluster && store.lastStatus.get(cluster.askedNode)?.value;
  const isLive = store.isCurrent(store.cluster);
  const { login } = store;
  return h(
    'header',
    null,
    h('img', { src: 'page/icon.svg', alt: '', width: 26, height: 26 }),
    h('strong', null, 'binraft'),
    own && h('span', { class: 'note cluster', title: own.clusterId }, `cluster ${own.clusterId}`),
    h(
      'span',
      { class: `note liveness${isLive ? ' live' : ''}` },
      isLive ? `Live from ${own?.node}` : 'Not live',
    ),
    login === null
      ? h('button', { type: 'button', onClick: signIn }, 'Sign in')
      : h(
          'button',
          { type: 'button', title: login.user, onClick: () => store.signOut() },
          'Sign out',
        ),
  );
}

function sections(cluster: SummarizedCluster): ComponentChildren {
  const staleNotice = staleNoticeOf(store.cluster);
  const begin = (action: PageAction): void => setDialog({ action });
  return [
    problemList(cluster.summary.problems, staleNotice),
    nodeList(cluster, { store, staleNotice, begin }),
    h(Charts, { store, staleNotice, ids: cluster.nodes.map(({ id }) => id) }),
    h(History, { store, staleNotice: staleNoticeOf(store.history) }),
    h(Sessions, { store, staleNotice: staleNoticeOf(store.sessions), signIn }),
  ];
}

function staleNoticeOf(received: Received<unknown> | null): string | null {
  if (received === null) return 'loading';
  return store.isCurrent(received) ? null : `not current: as of ${clockText(received.atMs)}`;
}
