import type { FastifyRequest } from 'fastify';
import type { AdminPeer } from '../cluster/cluster-link.ts';
import { bootstrapSchema } from '../cluster/declared/bootstrap.ts';
import type { BootstrapGate } from '../cluster/declared/bootstrap-gate.ts';
import { exitReasonOf } from '../cluster/exit-reason.ts';
import type { LocalMember } from '../cluster/local-member.ts';
import { memberRequestOf } from '../cluster/member-change.ts';
import type { Operations, RequestSource } from '../cluster/operations.ts';
import type { Peers } from '../cluster/peers.ts';
import { statementRequestOf } from '../cluster/status/suspect-statement.ts';
import type { RequestGuard } from './request-guard.ts';
import { badRequest, forwardedByHeader, type Handler } from './route.ts';

// Each of these routes validates a body and hands it to `cluster/`, which decides what happens.

export interface OperationParts {
  readonly members: readonly AdminPeer[];
  readonly local: LocalMember;
  readonly peers: Peers;
  readonly operations: Operations;
  readonly guard: RequestGuard;
}

export function transferRoute({ members, operations }: OperationParts): Handler {
  return (request, reply) => {
    const target = memberOrNull(request.body, 'target', members);
    if (target === undefined)
      return badRequest(reply, expected('{"target": NODE} or {"target": null}', members));
    const { warm = true, keep = false }: Record<string, unknown> = Object(request.body);
    if (typeof warm !== 'boolean') return badRequest(reply, '"warm" is true or false');
    if (typeof keep !== 'boolean') return badRequest(reply, '"keep" is true or false');
    const options = { ...(!warm && { warmMs: 0 }), ...(keep && { isInsisted: true }) };
    return operations.transfer(target, { ...sourceOf(request), ...options });
  };
}

export function warmRoute({ members, operations }: OperationParts): Handler {
  return (request, reply) => {
    const node = memberOrNull(request.body, 'node', members);
    if (typeof node !== 'string') return badRequest(reply, expected('{"node": NODE}', members));
    return operations.warm(node, sourceOf(request));
  };
}

const memberBodies = '{"promote": NODE}, {"demote": NODE}, {"add": NODE} or {"remove": NODE}';

export function membersRoute({ members, operations }: OperationParts): Handler {
  return (request, reply) => {
    const change = memberRequestOf(request.body);
    if (change === null || (change.address === undefined && !isMember(change.node, members)))
      return badRequest(reply, expected(memberBodies, members));
    return operations.changeMembers(change, sourceOf(request));
  };
}

export function bootstrapRoute(gate: BootstrapGate): Handler {
  return (request, reply) => {
    const { data } = bootstrapSchema.safeParse(request.body);
    if (data === undefined)
      return badRequest(reply, 'the body is {} or {"backup": {"attempt", "target"}}');
    return gate.request(data);
  };
}

export function takeSnapshotRoute({ members, operations }: OperationParts): Handler {
  return (request, reply) => {
    const node = memberOrNull(request.body, 'node', members);
    if (node === undefined)
      return badRequest(reply, expected('{"node": NODE} or {"node": null}', members));
    return operations.takeSnapshot(node);
  };
}

export function restartRoute({ members, operations }: OperationParts): Handler {
  return (request, reply) => {
    const node = memberOrNull(request.body, 'node', members);
    if (typeof node !== 'string') return badRequest(reply, expected('{"node": NODE}', members));
    return operations.restart(node);
  };
}

export function keepMarkedRoute({ members, operations }: OperationParts): Handler {
  return (request, reply) => {
    const node = memberOrNull(request.body, 'node', members);
    if (typeof node !== 'string') return badRequest(reply, expected('{"node": NODE}', members));
    return operations.keepMarked(node, sourceOf(request));
  };
}

export function statementsRoute({ guard, operations }: OperationParts): Handler {
  return (request, reply) => {
    const statements = statementRequestOf(request.body);
    if (statements === null) {
      const message = 'the body is {"allow": DIGEST}, a refused statement as GET /status shows it';
      return badRequest(reply, message);
    }
    if (statements.kind === 'suspects' && !guard.isNode(request)) {
      const message = 'only nodes say which statements are suspects';
      return reply.code(401).send({ code: 'ADMIN_UNAUTHORIZED', message });
    }
    operations.applyStatementRequest(statements, sourceOf(request));
    return { outcome: 'noted' };
  };
}

export function exitReasonRoute({ members, peers }: OperationParts): Handler {
  return (request, reply) => {
    const reason = exitReasonOf(request.body);
    if (reason === null || !isMember(reason.node, members))
      return badRequest(reply, expected('{"node", "code", "message"}', members));
    peers.recordExit(reason);
    return { outcome: 'noted' };
  };
}

function sourceOf({ headers }: FastifyRequest): RequestSource {
  return { isForwarded: headers[forwardedByHeader] !== undefined };
}

/** The value of `field` if it is null or names a member; otherwise undefined. */
function memberOrNull(
  body: unknown,
  field: string,
  members: readonly AdminPeer[],
): string | null | undefined {
  if (typeof body !== 'object' || body === null) return undefined;
  const value: unknown = Reflect.get(body, field);
  return value === null ? null : members.find(({ id }) => id === value)?.id;
}

function isMember(node: string, members: readonly AdminPeer[]): boolean {
  return members.some(({ id }) => id === node);
}

function expected(body: string, members: readonly AdminPeer[]): string {
  return `the body is ${body}; nodes are ${members.map(({ id }) => id).join(', ')}`;
}
