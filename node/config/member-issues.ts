import { z } from 'zod';
import { addressText, plainHost } from '../../base/host.ts';

/** What is wrong with a field of `node.yaml`. */
export interface FieldIssue {
  readonly path: readonly (string | number)[];
  /** What it must be. */
  readonly message: string;
}

/** A port that a field names. */
interface NamedPort {
  readonly path: readonly (string | number)[];
  readonly port: number;
  /** Where it is used: a node listens on one address, and others may know it by another. */
  readonly hosts: readonly string[];
}

export const membersMax = 7;
const loopback = '127.0.0.1';
/** Who listens on one of them has the port on every address of the machine. */
const anyAddress: readonly string[] = ['0.0.0.0', '::'];

const text = z.string().catch('');
const port = z.number().catch(0);

/**
 * Of `node.yaml`, what has to do with other fields. What is wrong by itself is left out, so that
 * the rest is judged all the same.
 */
const relatedFields = z.object({
  node: text,
  membership: text,
  newcomer: z.boolean().catch(false),
  witnesses: z.array(text).catch([]),
  members: z
    .array(
      z.object({
        id: text,
        host: text,
        raftPort: port,
        adminPort: port,
        forwardReadWritePort: port,
        forwardReadOnlyPort: port,
      }),
    )
    .min(1)
    .max(membersMax),
  listen: z.object({
    host: z.string().catch(loopback),
    readWritePort: port,
    readOnlyPort: port,
    binlogPort: port,
    grpcPort: port,
  }),
  mysql: z.object({ port, adminPort: port }),
});
type RelatedFields = z.infer<typeof relatedFields>;

/** What the members of a `node.yaml` have to do with each other and with the node. Pure. */
export function memberIssues(input: unknown): readonly FieldIssue[] {
  const { data } = relatedFields.safeParse(input);
  return data === undefined
    ? []
    : [...idIssues(data), ...declarationIssues(data), ...addressIssues(data)];
}

function idIssues({
  node,
  members,
  membership,
  newcomer,
  witnesses,
}: RelatedFields): readonly FieldIssue[] {
  const ids = members.map(({ id }) => id);
  const issues: FieldIssue[] = ids.flatMap((id, at) => {
    const first = ids.indexOf(id);
    if (id === '' || first === at) return [];
    return [{ path: ['members', at, 'id'], message: `must differ from members.${first}.id` }];
  });
  if (ids.length % 2 === 0 && !newcomer) {
    const message =
      'must be odd: an even number of voters survives no more failures, and is slower';
    issues.push({ path: ['members'], message });
  }
  if (
    witnesses.some((id) => !ids.includes(id)) ||
    (!newcomer && 2 * witnesses.length >= ids.length)
  )
    issues.push({ path: ['witnesses'], message: 'must be members, and fewer than half of them' });
  // A node that is no longer declared may still be a member. Only its data directory can tell.
  if (node !== '' && membership !== 'declared' && !ids.includes(node)) {
    issues.push({ path: ['node'], message: `must be one of the members: ${ids.join(', ')}` });
  }
  return issues;
}

function declarationIssues({
  membership,
  newcomer,
  witnesses,
}: RelatedFields): readonly FieldIssue[] {
  if (membership !== 'declared') return [];
  const fields = [
    ...(newcomer ? ['newcomer'] : []),
    ...(witnesses.length > 0 ? ['witnesses'] : []),
  ];
  return fields.map((field) => ({
    path: [field],
    message: 'cannot be used with membership: declared',
  }));
}

function addressIssues(config: RelatedFields): readonly FieldIssue[] {
  const addresses = config.members.map(({ id: _, host, ...others }) =>
    JSON.stringify([plainHost(host), others]),
  );
  // A line that was copied is told once, not for each of its ports.
  const copies = [...addresses.keys()].filter(
    (at) => config.members[at]?.host !== '' && addresses.indexOf(addresses[at] ?? '') < at,
  );
  const ports = namedPorts(config).filter(
    ({ path: [section, at] }) => section !== 'members' || !copies.includes(Number(at)),
  );
  return [
    ...copies.map((at) => {
      const first = `members.${addresses.indexOf(addresses[at] ?? '')}`;
      const message = `must differ from ${first}.host, as all ports are those of ${first}`;
      return { path: ['members', at, 'host'], message };
    }),
    ...portIssues(ports),
  ];
}

function namedPorts({ node, members, listen, mysql }: RelatedFields): readonly NamedPort[] {
  const { host: listenHost, ...listenPorts } = listen;
  const self = members.findIndex(({ id }) => id === node);
  const portsOf = (path: NamedPort['path'], ports: object, hosts: readonly string[]): NamedPort[] =>
    Object.entries(ports)
      .filter(([, value]) => value !== 0)
      .map(([name, value]) => ({ path: [...path, name], port: value, hosts }));
  return [
    ...members.flatMap(({ id: _, host, ...ports }, at) =>
      portsOf(['members', at], ports, at === self ? [host, listenHost] : [host]),
    ),
    ...portsOf(['listen'], listenPorts, [listenHost]),
    ...portsOf(['mysql'], mysql, [loopback]),
  ];
}

function portIssues(ports: readonly NamedPort[]): readonly FieldIssue[] {
  return ports.flatMap((own, at) => {
    for (const other of ports.slice(0, at)) {
      const host = own.port === other.port ? sharedHost(own, other) : undefined;
      if (host === undefined) continue;
      const message = `must differ from ${other.path.join('.')}: both are ${addressText(host, own.port)}`;
      return [{ path: own.path, message }];
    }
    return [];
  });
}

function sharedHost(own: NamedPort, other: NamedPort): string | undefined {
  return own.hosts.find(
    (host) =>
      host !== '' && other.hosts.some((another) => covers(host, another) || covers(another, host)),
  );
}

/** Whether who listens on `host` has the port on `other`, too. */
function covers(host: string, other: string): boolean {
  const [left, right] = [plainHost(host), plainHost(other)];
  return (
    left === right || (anyAddress.includes(left) && /^(?:127\.|::1?$|0\.0\.0\.0$)/.test(right))
  );
}
