import type { FaultyLink } from './site.ts';

/** `n1 (primary), n3` */
export function nodesText(ids: readonly string[], leader: string): string {
  return ids
    .toSorted()
    .map((id) => (id === leader ? `${id} (primary)` : id))
    .join(', ');
}

/** Describes cut links. Nodes that cannot send to the same nodes are named together. */
export function cutsText(links: readonly FaultyLink[], leader: string): string {
  const receiversOf = (id: string): string =>
    nodesText(
      links.flatMap(({ from, to }) => (from === id ? [to] : [])),
      leader,
    );
  const groups = [...Map.groupBy(new Set(links.map(({ from }) => from)), receiversOf)];
  const cuts = groups.map(([to, senders]) => ({ from: nodesText(senders, leader), to }));
  const [first, second] = cuts;
  if (
    first !== undefined &&
    cuts.length === 2 &&
    first.from === second?.to &&
    first.to === second.from
  )
    return `no traffic between ${first.from} and ${first.to}`;
  return `no traffic ${cuts.map(({ from, to }) => `from ${from} to ${to}`).join('; ')}`;
}
