import { logIndex, type NodeId, nodeId } from '../../../raft/core/types.ts';
import { type LogOrigin, originText } from '../../../raft/origin/log-origin.ts';
import type { MessageFilter } from '../../../raft/origin/origin-guard.ts';
import {
  type Cluster,
  encodeHello,
  type HelloVerdict,
  validateHello,
} from '../../../raft/tcp/handshake.ts';

/** One node's part in the handshake. */
export interface Greeter {
  readonly cluster: () => Cluster;
  readonly origin: () => LogOrigin | null;
  /** See `OriginGuard.admit`. */
  readonly admit: (from: NodeId, origin: LogOrigin | null) => MessageFilter | null;
}

/** The filter for the messages of an accepted connection, or why it is refused. */
export type Greeting = MessageFilter | 'other-history' | 'refused';

/** The product's handshake, without its connections. */
export class Greetings {
  readonly #greeters = new Map<string, Greeter>();
  readonly #verdicts = new Map<string, HelloVerdict>();

  /** This node listens on its host from now on. */
  listen(host: string, greeter: Greeter): void {
    this.#greeters.set(host, greeter);
  }

  /** Its process has ended. */
  hangUp(host: string): void {
    this.#greeters.delete(host);
  }

  /** How the node on `host` answers a hello from `from` that is meant for `to`. */
  greet(from: NodeId, to: NodeId, host: string): Greeting {
    const [caller, called] = [this.#greeters.get(from), this.#greeters.get(host)];
    if (caller === undefined || called === undefined) return 'refused';
    const origin = caller.origin();
    const hello = {
      ...caller.cluster(),
      from,
      to,
      address: null,
      membershipIndex: logIndex(0),
      origin,
    };
    const here = { ...called.cluster(), self: nodeId(host) };
    const said = originText(origin);
    const key = [from, to, host, hello.initialMembers, here.initialMembers, said].join(' ');
    const verdict = this.#verdicts.get(key) ?? validateHello(encodeHello(hello), here, from);
    this.#verdicts.set(key, verdict);
    if (verdict.kind === 'refused') return 'refused';
    return called.admit(from, verdict.origin) ?? 'other-history';
  }
}
