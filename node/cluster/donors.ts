import type { Readable } from 'node:stream';
import { scaledDeadline } from '../../base/deadline.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import type {
  CloneReply,
  CloneRequest,
} from '../../mysql-bridge/storage/snapshot/clone-protocol.ts';
import type { Donation } from '../../mysql-bridge/storage/snapshot/core/donor-choice.ts';
import type { LogStart } from '../../mysql-bridge/storage/snapshot/log-start.ts';
import type { Donors, TunnelRequest } from '../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import { SnapshotFetchError } from '../../raft/errors.ts';
import type { AdminPeer, ClusterLink, NodeAnswers, NodeRequest } from './cluster-link.ts';

const timeoutMs = scaledDeadline(3000);

/** Gets snapshots and clones from the other members. */
export class MemberDonors implements Donors {
  readonly #members: readonly AdminPeer[];
  readonly #link: ClusterLink;

  constructor(options: { readonly members: readonly AdminPeer[]; readonly link: ClusterLink }) {
    this.#members = options.members;
    this.#link = options.link;
  }

  async openCopy({ donor, snapshot }: Donation, signal: AbortSignal): Promise<SnapshotCopy> {
    return await this.#link.openCopy(this.#peer(donor), snapshot, signal);
  }

  async logStart(member: string, index: number): Promise<LogStart | null> {
    return (await this.#send(member, { kind: 'log-start', index }))?.start ?? null;
  }

  ask(member: string, request: CloneRequest): Promise<CloneReply | null> {
    return this.#send(member, { kind: 'clone', request });
  }

  async requestSnapshot(member: string): Promise<void> {
    const report = await this.#send(member, { kind: 'take-snapshot', node: member });
    if (report?.outcome === 'begun') return;
    throw new Error(`${member} takes no snapshot: ${report?.reason ?? 'it does not answer'}`);
  }

  async openTunnel(member: string, tunnel: TunnelRequest): Promise<Readable> {
    return await this.#link.openTunnel(this.#peer(member), tunnel);
  }

  async #send<Request extends NodeRequest>(
    member: string,
    request: Request,
  ): Promise<NodeAnswers[Request['kind']] | null> {
    const reply = await this.#link.send(this.#peer(member), request, { timeoutMs });
    return reply.kind === 'answered' ? reply.answer : null;
  }

  #peer(member: string): AdminPeer {
    const peer = this.#members.find(({ id }) => id === member);
    if (peer === undefined) throw new SnapshotFetchError(`${member} is not a member`);
    return peer;
  }
}
