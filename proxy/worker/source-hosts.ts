import type { ListenAddress } from '../../base/port-listener.ts';
import { localhost } from '../../mysql-bridge/formats/protocol/account-hosts.ts';
import {
  addressAnnouncement,
  announcerAddress,
} from '../../mysql-bridge/formats/protocol/address-announcement.ts';
import { sourceHostsFor } from '../core/login/source-host.ts';
import type { SessionSocket, SessionWorld } from './session-socket.ts';
import type { WorkerSettings } from './worker-messages.ts';

/** A machine seldom gets or loses an address. */
const refreshMs = 1000;

type Settings = Pick<WorkerSettings, 'addressKey' | 'serverSocket'>;

/** Chooses the source hosts that the local server may see for a client, and connects from them. */
export class SourceHosts {
  readonly #world: SessionWorld;
  readonly #settings: Settings;
  #ownAddresses: readonly string[] = [];
  #refreshAtMs = Number.NEGATIVE_INFINITY;
  /** Host parts of the server's accounts. */
  accountHosts: readonly string[] = [];

  constructor(world: SessionWorld, settings: Settings) {
    this.#world = world;
    this.#settings = settings;
  }

  of(client: string, nowMs: number): readonly [string, ...string[]] {
    if (nowMs >= this.#refreshAtMs) this.#refresh(nowMs);
    const { accountHosts } = this;
    const isAnnounced = this.#settings.addressKey !== undefined;
    return sourceHostsFor(client, { ownAddresses: this.#ownAddresses, accountHosts, isAnnounced });
  }

  connect(server: ListenAddress, sourceHost: string, clientPort: number): SessionSocket {
    const { addressKey, serverSocket = '' } = this.#settings;
    if (sourceHost === localhost) return this.#world.connect({ ...server, path: serverSocket });
    if (addressKey === undefined)
      return this.#world.connect({ ...server, localAddress: sourceHost });
    const socket = this.#world.connect({ ...server, localAddress: announcerAddress });
    socket.write(addressAnnouncement(addressKey, { address: sourceHost, port: clientPort }));
    return socket;
  }

  #refresh(nowMs: number): void {
    try {
      this.#ownAddresses = this.#world.ownAddresses();
      this.#refreshAtMs = nowMs + refreshMs;
    } catch {
      // The system call needs a file descriptor. The known addresses serve until the next session.
    }
  }
}
