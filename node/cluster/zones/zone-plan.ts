import { isJoint, isVoting, isWithoutState, type Member } from '../../../raft/core/membership.ts';
import type { ClusterView } from '../status/cluster-view.ts';
import type { NodeStatus } from '../status/node-status.ts';
import { candidatesOf, defaultPriority, rankCandidates } from '../status/rank.ts';
import { takeOverObstacle } from '../status/switchover-obstacle.ts';
import { versionOrder } from '../status/version-order.ts';

// Plans `binraft transfer --zone` from the status alone, so that an interrupted transfer needs no
// record. After any step of a plan, planning again leads to the same voters. Pure.

export interface ZoneStep {
  readonly kind: 'promote' | 'demote' | 'switchover';
  readonly node: string;
}

export interface ZoneSteps {
  readonly kind: 'steps';
  /** The remaining steps, in order; empty once the transfer is complete. */
  readonly steps: readonly ZoneStep[];
  /** The members that vote afterwards, including witnesses. */
  readonly voters: readonly string[];
  readonly warnings: readonly string[];
}

/** `wait`: the obstacle may pass by itself. `refused`: the operator must remove it. */
export type ZonePlan = ZoneSteps | { readonly kind: 'wait' | 'refused'; readonly reason: string };

/** A zone with fewer members cannot hold all votes and survive the loss of a node. */
const selfSufficientMin = 3;
/** More voters would only slow down commits. */
const votersMax = 5;

interface Layout {
  readonly view: ClusterView;
  readonly zone: string;
  readonly primary: NodeStatus;
  /** The members in the zone. */
  readonly inside: readonly Member[];
  /** The other members that vote, or that are about to. */
  readonly outside: readonly Member[];
}

export function planZoneTransfer(view: ClusterView, zone: string): ZonePlan {
  const { primary, membership } = view;
  if (primary === null) return wait('no node accepts writes');
  if (isJoint(membership) || primary.raft.membershipIndex > primary.raft.commitIndex)
    return wait('a membership change is in progress');
  const unknown = membership.incoming.find(({ id }) => view.zoneOf(id) === undefined);
  if (unknown !== undefined)
    return wait(`${unknown.id} does not answer, and its zone is unknown: start it, or remove it`);
  const inside = membership.incoming.filter(({ id }) => view.zoneOf(id) === zone);
  if (inside.every(isWithoutState)) return refused(noServerText(view, zone));
  const outside = membership.incoming.filter((one) => !inside.includes(one) && hasVoteSoon(one));
  const layout = { view, zone, primary, inside, outside };
  const keepsVotes = isSpread(layout) && inside.length < selfSufficientMin;
  return keepsVotes ? planSwitchover(layout) : planMove(layout);
}

/** Votes in three zones survive the loss of any zone, so only the primary moves. */
function planSwitchover(layout: Layout): ZonePlan {
  const { view, zone, inside } = layout;
  const servers = inside.filter(({ kind }) => kind === 'voter');
  if (servers.length === 0)
    return refused(
      `zone ${zone} has no voter, and too few nodes to take all votes: add nodes there until it has ${selfSufficientMin}, or give one a vote with \`binraft promote\``,
    );
  const voters = view.membership.incoming.filter(isVoting).map(({ id }) => id);
  const ready = servers.filter(({ id }) => obstacleOf(view, id) === null);
  if (ready.length === 0) return wait(obstaclesOf(view, servers).join('; '));
  const preferred = preferredOutside(layout, servers);
  const warnings =
    preferred === undefined
      ? []
      : [`${preferred} has a higher priority, so the primary will leave zone ${zone} again`];
  return { kind: 'steps', steps: switchoverTo(ready, layout), voters, warnings };
}

/**
 * Dead voters lose their votes first, because they weaken every majority. The primary moves after
 * the zone has a majority, and loses its vote last.
 */
function planMove(layout: Layout): ZonePlan {
  const { view, primary, outside } = layout;
  const witnesses = view.membership.incoming.filter(isWithoutState);
  const servers = futureVoters(layout, witnesses.length);
  const leaving = outside.filter((member) => !isWithoutState(member));
  const followers = leaving.filter(({ id }) => id !== primary.node);
  const stepsFor = (kind: ZoneStep['kind'], members: readonly Member[]): ZoneStep[] =>
    members.map(({ id }) => ({ kind, node: id }));
  const dead = followers.filter(({ id }) => !view.isConnected(id));
  const living = followers.filter(({ id }) => view.isConnected(id));
  const replicas = servers.filter((member) => !isVoting(member));
  const last = leaving.filter(({ id }) => id === primary.node);
  const steps = [
    ...stepsFor('demote', dead),
    ...stepsFor('promote', replicas),
    ...stepsFor('demote', living),
    ...switchoverTo(servers, layout),
    ...stepsFor('demote', last),
  ];
  const voters = [...servers, ...witnesses].map(({ id }) => id);
  if (steps.length === 0) return { kind: 'steps', steps, voters, warnings: [] };
  const refusal = moveRefusal(layout, servers);
  if (refusal !== null) return refused(refusal);
  const obstacles = [
    ...obstaclesOf(view, servers),
    ...witnesses.flatMap(({ id }) => (view.isConnected(id) ? [] : `the witness ${id} is down`)),
    ...replicas.flatMap(({ id, promotion }) => (promotion ? `${id} is getting its vote` : [])),
  ];
  if (obstacles.length > 0) return wait(obstacles.join('; '));
  return { kind: 'steps', steps, voters, warnings: moveWarnings(layout, voters) };
}

/** The voters of the zone, and as many of its read replicas as make the number of votes odd. */
function futureVoters({ view, inside }: Layout, witnesses: number): readonly Member[] {
  const servers = inside.filter((member) => !isWithoutState(member));
  const votes = Math.min(servers.length + witnesses, votersMax);
  const wanted = Math.max(2, (votes % 2 === 1 ? votes : votes - 1) - witnesses);
  const voters = servers.filter(hasVoteSoon);
  const replicas = bestFirst(view, servers).filter((member) => !hasVoteSoon(member));
  return [...voters, ...replicas].slice(0, Math.max(wanted, voters.length));
}

function moveRefusal(layout: Layout, servers: readonly Member[]): string | null {
  const { view, zone, primary } = layout;
  if (primary.declared !== undefined)
    return 'the members are declared, and every declared member votes: change `members` in node.yaml, or move only the primary with `binraft transfer NODE`';
  const newer = servers
    .flatMap(({ id }) => view.statusOf(id) ?? [])
    .find(({ mysql }) => versionOrder(mysql.version, primary.mysql.version, 2) > 0);
  if (newer !== undefined)
    return `MySQL ${primary.mysql.version} of ${primary.node} cannot replicate from ${newer.mysql.version} of ${newer.node}: finish the upgrade of MySQL first`;
  const preferred = preferredOutside(layout, servers);
  if (preferred !== undefined && servers.every(({ id }) => priorityOf(view, id) === 0))
    return `the nodes of zone ${zone} have priority 0, so they would hand the primary back to ${preferred} at once: raise \`priority\` in their node.yaml, and restart them`;
  return null;
}

/** Whether at least two other zones have votes. */
function isSpread({ view, outside }: Layout): boolean {
  return new Set(outside.map(({ id }) => view.zoneOf(id))).size > 1;
}

function moveWarnings(layout: Layout, voters: readonly string[]): string[] {
  const { view, zone, inside, outside } = layout;
  const isCritical = !view.survivesLossOf(inside.map(({ id }) => id));
  return [
    ...(voters.length < selfSufficientMin
      ? [`only ${voters.join(' and ')} will vote, so no voter may fail`]
      : []),
    ...(isSpread(layout) && !isCritical ? [`the loss of zone ${zone} will stop writes`] : []),
    ...outside
      .filter(isWithoutState)
      .map(({ id }) => `the witness ${id} is outside zone ${zone}, and keeps its vote`),
  ];
}

function switchoverTo(servers: readonly Member[], { view, zone, primary }: Layout): ZoneStep[] {
  const [best] = bestFirst(view, servers);
  return primary.zone === zone || best === undefined ? [] : [{ kind: 'switchover', node: best.id }];
}

/** Nodes that are ready come first, in the order of their rank. */
function bestFirst(view: ClusterView, members: readonly Member[]): readonly Member[] {
  const isLate = ({ id }: Member): number => Number(obstacleOf(view, id) !== null);
  // They are ranked as the voters that they will be.
  const ranks = rankCandidates(
    candidatesOf(view.reached)
      .filter(({ node }) => members.some(({ id }) => id === node))
      .map((candidate) => ({ ...candidate, isVoter: true })),
  );
  const rankOf = ({ id }: Member): number => ranks.get(id) ?? ranks.size;
  return members.toSorted(
    (left, right) =>
      isLate(left) - isLate(right) ||
      rankOf(left) - rankOf(right) ||
      left.id.localeCompare(right.id),
  );
}

/** A voter outside the zone whose priority is above that of all these servers. */
function preferredOutside(
  { view, outside }: Layout,
  servers: readonly Member[],
): string | undefined {
  const highest = Math.max(...servers.map(({ id }) => priorityOf(view, id)));
  return outside.find(({ id, kind }) => kind === 'voter' && priorityOf(view, id) > highest)?.id;
}

function obstaclesOf(view: ClusterView, members: readonly Member[]): readonly string[] {
  return members.flatMap(({ id }) => {
    const obstacle = obstacleOf(view, id);
    return obstacle === null ? [] : `${id} is not ready: ${obstacle}`;
  });
}

function obstacleOf(view: ClusterView, id: string): string | null {
  const status = view.statusOf(id);
  if (status === undefined) return 'it does not answer';
  if (status === view.primary) return null;
  return view.isConnected(id) ? takeOverObstacle(status) : 'it has no connection to the leader';
}

function noServerText(view: ClusterView, zone: string): string {
  const zones = new Set(view.membership.incoming.flatMap(({ id }) => view.zoneOf(id) ?? []));
  const hint =
    zones.size === 0
      ? 'set `zone` in each node.yaml, and restart the nodes'
      : `the zones are ${[...zones].sort().join(', ')}`;
  return `no node with MySQL is in zone ${zone}; ${hint}`;
}

function priorityOf(view: ClusterView, id: string): number {
  return view.statusOf(id)?.priority ?? defaultPriority;
}

function hasVoteSoon(member: Member): boolean {
  return isVoting(member) || member.promotion !== null;
}

function wait(reason: string): ZonePlan {
  return { kind: 'wait', reason };
}

function refused(reason: string): ZonePlan {
  return { kind: 'refused', reason };
}
