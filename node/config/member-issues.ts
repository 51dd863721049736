import { z } from 'zod';
import { addressText, plainHost } from '../../base/host.ts';

/** A fault in a field of `node.yaml`. */
export interface FieldIssue {
  readonly path: readonly (string | number)[];
  /** The rule that the field breaks. */
  readonly message: string;
}

/** A port that a field names. */
interface NamedPort {
  readonly path: readonly (string | number)[];
  readonly port: number;
  /** A node listens on one address, and others may reach it by another. */
  readonly hosts: readonly string[];
}

export const membersMax = 7;
const loopback = '127.0.0.1';
/** A listener on one of these takes the port on every address of the machine. */
const anyAddress: readonly string[] = ['0.0.0.0', '::'];

const text = z.string().catch('');
const port = z.number().catch(0);

/**
 * The fields of `node.yaml` that are checked against each other. An invalid field gets a
 * placeholder, so that the others are still checked.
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

/** Finds the conflicts between fields of a `node.yaml`, such as duplicate ids or ports. Pure. */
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
  // A duplicated member is reported once, and not for each of its ports.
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

/** Whether a listener on `host` also takes the port on `other`. */
function covers(host: string, other: string): boolean {
  const [left, right] = [plainHost(host), plainHost(other)];
  return (
    left === right || (anyAddress.includes(left) && /^(?:127\.|::1?$|0\.0\.0\.0$)/.test(right))
  );
}
