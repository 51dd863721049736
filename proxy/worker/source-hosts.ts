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
const clientsMax = 1000;

type Settings = Pick<WorkerSettings, 'addressKey' | 'serverSocket'>;

/** Chooses the source hosts that the local server may see for a client, and connects from them. */
export class SourceHosts {
  readonly #world: SessionWorld;
  readonly #settings: Settings;
  #ownAddresses: readonly string[] = [];
  #refreshAtMs = Number.NEGATIVE_INFINITY;
  #accountHosts: readonly string[] = [];
  /** By client. Each choice compares the hosts of all accounts. */
  readonly #chosen = new Map<string, readonly [string, ...string[]]>();

  constructor(world: SessionWorld, settings: Settings) {
    this.#world = world;
    this.#settings = settings;
  }

  /** Host parts of the server's accounts. */
  set accountHosts(hosts: readonly string[]) {
    this.#accountHosts = hosts;
    this.#chosen.clear();
  }

  of(client: string, nowMs: number): readonly [string, ...string[]] {
    if (nowMs >= this.#refreshAtMs) this.#refresh(nowMs);
    const chosen =
      this.#chosen.get(client) ??
      sourceHostsFor(client, {
        ownAddresses: this.#ownAddresses,
        accountHosts: this.#accountHosts,
        isAnnounced: this.#settings.addressKey !== undefined,
      });
    if (this.#chosen.size < clientsMax) this.#chosen.set(client, chosen);
    return chosen;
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
      this.#chosen.clear();
    } catch {
      // The system call needs a file descriptor. The known addresses serve until the next session.
    }
  }
}
