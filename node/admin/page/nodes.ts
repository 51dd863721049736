import { type ComponentChildren, h } from 'preact';
import type { MemberStatus, NodeStatus } from '../../cluster/status/node-status.ts';
import { drainAction, type PageAction, transferAction, undrainAction } from './actions.ts';
import { bytesText, durationText, figureText, printable, sentence } from './format.ts';
import { badge, section, type Tone } from './parts.ts';
import type { PageStore, SummarizedCluster } from './store.ts';

// A card for each node. The order never changes, so that a button does not move under the pointer.

interface NodeListOptions {
  readonly store: PageStore;
  readonly staleNotice: string | null;
  readonly begin: (action: PageAction) => void;
}

export function nodeList(cluster: SummarizedCluster, options: NodeListOptions): ComponentChildren {
  const cards = cluster.nodes.map((member) => nodeCard(member, cluster, options));
  return section({ title: 'Nodes', staleNotice: options.staleNotice }, h('ul', null, cards));
}

function nodeCard(
  member: MemberStatus,
  { summary }: SummarizedCluster,
  { store, staleNotice, begin }: NodeListOptions,
): ComponentChildren {
  const { id } = member;
  const last = store.lastStatus.get(id);
  const isPrimary = summary.primary === id;
  const hasProblem = summary.problems.some(({ nodes }) => nodes.includes(id));
  const notices = summary.notices?.filter(({ node }) => node === id) ?? [];
  const [tone, state] = stateOf(member, hasProblem);
  const buttons = actionsOf(member).map((action) =>
    h(
      'button',
      {
        key: action.label,
        type: 'button',
        disabled: staleNotice !== null,
        onClick: () => begin(action),
      },
      action.label,
    ),
  );
  const age = last && `Last answered ${durationText(Date.now() - last.atMs)} ago.`;
  return h(
    'li',
    { key: id, 'data-node': id, class: `card ${member.kind}${isPrimary ? ' primary' : ''}` },
    h('div', { class: 'node-head' }, h('h3', null, id), badge(tone, state)),
    h(
      'p',
      { class: 'note' },
      member.kind === 'reached' ? remarkOn(member.status) : (age ?? sentence(member.reason)),
    ),
    last && facts(last.value),
    notices.map(({ text }) => h('p', { class: 'notice' }, sentence(printable(text)))),
    buttons.length > 0 && h('div', { class: 'buttons' }, buttons),
  );
}

function stateOf(member: MemberStatus, hasProblem: boolean): readonly [Tone, string] {
  if (member.kind === 'unreachable') return ['error', 'unreachable'];
  const { mysql, raft, drain } = member.status;
  if (raft.isRemoved) return ['neutral', 'removed'];
  if (drain !== 'none') return ['warn', `${mysql.role}, ${drain}`];
  if (mysql.health !== 'ok') return [mysql.health === 'down' ? 'error' : 'warn', mysql.role];
  if (hasProblem) return ['warn', mysql.role];
  return [mysql.role === 'primary' ? 'good' : 'neutral', mysql.role];
}

function remarkOn({ raft, mysql, zone }: NodeStatus): string {
  if (mysql.health === 'degraded')
    return raft.leaderId === null ? 'It has no contact with a leader.' : 'Its MySQL has a problem.';
  if (mysql.health !== 'ok') return sentence(mysql.reason);
  const role = raft.role === 'follower' && raft.memberKind === 'learner' ? 'learner' : raft.role;
  return `Raft ${role} in term ${raft.term}${zone ? ` · zone ${zone}` : ''}`;
}

function facts(status: NodeStatus): ComponentChildren {
  const { mysql, proxy, disk, version, uptimeMs, warmth } = status;
  const { lagSeconds = null } = mysql;
  const rows = [
    ['Lag', lagSeconds === null || mysql.role === 'primary' ? '–' : `${figureText(lagSeconds)} s`],
    ['Cache warm', typeof warmth?.percent === 'number' ? `${warmth.percent}%` : '–'],
    ['Sessions', String(proxy.readWriteSessions + proxy.readOnlySessions)],
    ['Disk free', disk ? bytesText(disk.freeBytes) : '–'],
    ['Uptime', durationText(uptimeMs)],
    ['MySQL', mysql.version || '–'],
    ['binraft', version],
  ];
  return h(
    'dl',
    null,
    rows.map(([name, value]) => h('div', null, h('dt', null, name), h('dd', null, value))),
  );
}

function actionsOf(member: MemberStatus): PageAction[] {
  if (member.kind === 'unreachable') return [];
  const { id, status } = member;
  const { mysql, raft, drain } = status;
  if (drain === 'drained') return [undrainAction(id)];
  if (drain === 'stopping' || raft.isRemoved) return [];
  const canLead = mysql.role === 'replica' && raft.memberKind === 'voter';
  // The button that depends on the role comes last, so that the other one never moves.
  return [drainAction(id), ...(canLead ? [transferAction(id)] : [])];
}
