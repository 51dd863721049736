import { logIndex, type NodeId, nodeId } from '../../../raft/core/types.ts';
import { type Cluster, encodeHello, validateHello } from '../../../raft/tcp/handshake.ts';
import { plainWireVersion } from '../../../raft/tcp/wire-codec.ts';

/** The product's handshake, without its connections. */
export class Greetings {
  readonly #clusters = new Map<string, () => Cluster>();
  readonly #verdicts = new Map<string, boolean>();

  /** This node listens on its host from now on. */
  listen(host: string, cluster: () => Cluster): void {
    this.#clusters.set(host, cluster);
  }

  /** Its process has ended. */
  hangUp(host: string): void {
    this.#clusters.delete(host);
  }

  /** Whether the node on `host` accepts a hello from `from` that is meant for `to`. */
  isLetIn(from: NodeId, to: NodeId, host: string): boolean {
    const [caller, called] = [this.#clusters.get(from)?.(), this.#clusters.get(host)?.()];
    if (caller === undefined || called === undefined) return false;
    const key = [from, to, host, caller.initialMembers, called.initialMembers].join(' ');
    const known = this.#verdicts.get(key);
    if (known !== undefined) return known;
    const hello = {
      wireVersion: plainWireVersion,
      ...caller,
      from,
      to,
      address: null,
      membershipIndex: logIndex(0),
      plainLinks: 'refused' as const,
    };
    const here = { ...called, self: nodeId(host) };
    const verdict = validateHello(encodeHello(hello, 'tls'), here, { kind: 'tls', caller: from });
    this.#verdicts.set(key, verdict.kind === 'accepted');
    return verdict.kind === 'accepted';
  }
}
