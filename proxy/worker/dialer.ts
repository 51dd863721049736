import type { LookupFunction } from 'node:net';
import { lookupBy } from '../../base/host-resolver.ts';
import type { ProbedVoter } from '../proxy-api.ts';
import type { Binding } from './binding.ts';
import { LocalServer } from './local-server.ts';
import type { NodeDialer } from './node-links.ts';
import { ServerTls } from './server-tls.ts';
import type { SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';
import type { SessionSocket } from './session-socket.ts';
import { SourceHosts } from './source-hosts.ts';
import type { WorkerSettings } from './worker-messages.ts';

/** Opens a worker's connections to the local server and to other nodes. */
export class Dialer {
  readonly sourceHosts: SourceHosts;
  readonly #settings: WorkerSettings;
  readonly #host: SessionHost;
  readonly #links: NodeDialer;
  readonly #serverTls: ServerTls | null;
  readonly #lookup: LookupFunction;

  constructor(settings: WorkerSettings, host: SessionHost, links: NodeDialer) {
    this.#settings = settings;
    this.#host = host;
    this.#links = links;
    this.sourceHosts = new SourceHosts(host.world, settings);
    this.#serverTls = settings.serverTrust === null ? null : new ServerTls(settings.serverTrust);
    this.#lookup = lookupBy((name) => host.main.ask('resolveHost', name));
  }

  forSession({ host, port, nodeId }: Binding, { origin, tls }: SessionClient): SessionSocket {
    if (nodeId !== null)
      return this.#links.dial({ host, port, lookup: this.#lookup }, nodeId, origin);
    const { address } = origin;
    const { serverSocket: path, requiresTls = false } = this.#settings;
    const sourceHosts = this.sourceHosts.of(address, this.#host.nowMs);
    const connectFrom = (sourceHost: string): SessionSocket =>
      this.sourceHosts.connect({ host, port }, sourceHost, origin.port);
    const isDirect =
      path === undefined && sourceHosts[0] === address && this.#settings.tls === null;
    if (isDirect) return connectFrom(address);
    return new LocalServer(
      { address, sourceHosts, connectFrom, tls, requiresTls, serverTls: this.#serverTls },
      this.#host,
    );
  }

  forProbes({ host, port, nodeId }: ProbedVoter): SessionSocket {
    return this.#links.dialForProbes({ host, port, lookup: this.#lookup }, nodeId);
  }
}
