import { fineSpanText } from '../../base/span-text.ts';
import { waitingRole } from '../../node/cluster/status/cluster-summary.ts';
import {
  type ClusterStatus,
  type MemberStatus,
  type NodeStatus,
  reachedOf,
} from '../../node/cluster/status/node-status.ts';
import { defaultPriority } from '../../node/cluster/status/rank.ts';
import { type Cell, renderTable } from '../text/table.ts';

interface Column {
  readonly header: string;
  readonly cell: (status: NodeStatus, nowMs: number) => Cell;
  /** Columns are dropped from a table that is too wide, the highest rank first; 0 always stays. */
  readonly dropRank: number;
  /** If this is set, the column is shown only if it is true for some node. */
  readonly isInUse?: (status: NodeStatus) => boolean;
}

const columns: readonly Column[] = [
  { header: 'raft', dropRank: 0, cell: raftCell },
  { header: 'term', dropRank: 2, cell: ({ raft }) => String(raft.term) },
  { header: 'commit', dropRank: 3, cell: ({ raft }) => String(raft.commitIndex) },
  { header: 'applied', dropRank: 5, cell: ({ mysql }) => String(mysql.appliedIndex) },
  { header: 'behind', dropRank: 0, cell: ({ mysql }) => String(mysql.entriesBehind) },
  {
    header: 'mysql',
    dropRank: 0,
    cell: ({ mysql: { role } }) => (role === 'primary' ? { text: role, style: 'green' } : role),
  },
  { header: 'health', dropRank: 0, cell: healthCell },
  {
    header: 'since',
    dropRank: 4,
    cell: ({ mysql, clockMs }, nowMs) => fineSpanText((clockMs ?? nowMs) - Date.parse(mysql.since)),
  },
  { header: 'version', dropRank: 1, cell: ({ version }) => version },
  {
    header: 'lag',
    dropRank: 0,
    cell: ({ mysql: { lagSeconds = null } }) =>
      lagSeconds === null ? '-' : `${Math.floor(lagSeconds)} s`,
    isInUse: ({ mysql }) => (mysql.lagSeconds ?? 0) >= 1,
  },
  {
    header: 'zone',
    dropRank: 1,
    cell: ({ zone }) => zone ?? '-',
    isInUse: ({ zone }) => typeof zone === 'string',
  },
  {
    header: 'priority',
    dropRank: 1,
    cell: ({ priority }) => String(priority),
    isInUse: ({ priority }) => priority !== defaultPriority,
  },
  {
    header: 'warm',
    dropRank: 0,
    cell: warmthCell,
    isInUse: ({ warmth }) => typeof warmth?.percent === 'number',
  },
];

const widthMax = 80;
const dropRankMax = 5;

/**
 * Renders one row for each node. Columns that do not fit into a terminal are left out, the least
 * important first.
 */
export function renderStatus(
  cluster: ClusterStatus,
  options: { readonly colours: boolean; readonly nowMs: number },
): string {
  const render = (shown: readonly Column[], colours: boolean): string => {
    const rows = withKnownLag(cluster).map((member) => memberRow(member, shown, options.nowMs));
    return renderTable(['node', ...shown.map(({ header }) => header)], rows, { colours });
  };
  const fitsTerminal = (shown: readonly Column[]): boolean =>
    render(shown, false)
      .split('\n')
      .every((line) => line.length <= widthMax);
  let left = columns.filter(({ isInUse }) => !isInUse || reachedOf(cluster).some(isInUse));
  for (let dropRank = dropRankMax; dropRank > 0 && !fitsTerminal(left); dropRank -= 1) {
    left = left.filter((column) => column.dropRank < dropRank);
  }
  return render(left, options.colours);
}

/** A replica without a leader does not know how far behind it is, but the other nodes do. */
function withKnownLag(cluster: ClusterStatus): readonly MemberStatus[] {
  const commitIndex = Math.max(...reachedOf(cluster).map(({ raft }) => raft.commitIndex));
  return cluster.nodes.map((member) => {
    if (member.kind !== 'reached') return member;
    const { raft, mysql } = member.status;
    if (raft.leaderId !== null || mysql.role !== 'replica') return member;
    const entriesBehind = Math.max(mysql.entriesBehind, commitIndex - mysql.appliedIndex);
    return { ...member, status: { ...member.status, mysql: { ...mysql, entriesBehind } } };
  });
}

function healthCell({ mysql: { health }, drain }: NodeStatus): Cell {
  const text = health === 'ok' && drain !== 'none' ? drain : health;
  return { text, style: text === 'ok' ? 'green' : 'yellow' };
}

function warmthCell({ warmth }: NodeStatus): Cell {
  if (typeof warmth?.percent !== 'number') return '-';
  return { text: `${warmth.percent}%`, style: warmth.isWarm ? 'green' : 'yellow' };
}

function memberRow(member: MemberStatus, left: readonly Column[], nowMs: number): Cell[] {
  if (member.kind === 'reached') {
    const { status } = member;
    return [shortName(status.node), ...left.map(({ cell }) => cell(status, nowMs))];
  }
  const down: Cell = { text: 'unreachable', style: 'red' };
  return [shortName(member.id), down, ...left.slice(1).map(() => '-')];
}

const nameLengthMax = 30;

function shortName(id: string): string {
  return id.length <= nameLengthMax ? id : `${id.slice(0, nameLengthMax - 1)}…`;
}

/** The Raft role, or why the node counts in no quorum: offline, removed, learner or non-voter. */
function raftCell({ raft, mysql }: NodeStatus): Cell {
  const { role, memberKind, isRemoved } = raft;
  if (mysql.role === waitingRole) return { text: 'offline', style: 'yellow' };
  if (role === 'leader') return { text: role, style: 'green' };
  if (isRemoved) return { text: 'removed', style: 'yellow' };
  if (role !== 'follower' || memberKind !== 'learner') return role;
  const member = raft.membership.incoming.find(({ id }) => id === raft.id);
  return member?.promotion === null ? 'non-voter' : memberKind;
}
