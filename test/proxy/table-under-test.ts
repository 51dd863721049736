import { EventEmitter } from 'node:events';
import { concatBytes } from '../../base/bytes.ts';
import { Capability } from '../../mysql-bridge/formats/protocol/constants.ts';
import { defaultProxyLimits, type PortName } from '../../proxy/options.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import { SharedGate } from '../../proxy/shared-gate.ts';
import { SharedMovedIds } from '../../proxy/shared-moved-ids.ts';
import { SharedTimings } from '../../proxy/shared-timings.ts';
import type {
  HeartbeatLink,
  SessionSocket,
  SessionWorld,
} from '../../proxy/worker/session-socket.ts';
import { SessionTable, sweepMs } from '../../proxy/worker/session-table.ts';
import type { FromWorker } from '../../proxy/worker/worker-messages.ts';
import { unusedCredentials } from '../support/node-credentials.ts';
import { answer, greeting, modern, Response } from './core/wire.ts';
import { neverMs } from './fake-leader.ts';

/** A session's socket, which records what is written, and lets the test play the peer. */
export class FakeSocket extends EventEmitter implements SessionSocket {
  readonly remoteAddress = '127.0.0.1';
  readonly remotePort = 1;
  readonly writableNeedDrain = false;
  link: HeartbeatLink | undefined;
  destroyed = false;
  isEnded = false;
  #written: Uint8Array[] = [];

  /** Returns the bytes that were written since the last call. */
  take(): Uint8Array {
    const written = concatBytes(this.#written);
    this.#written = [];
    return written;
  }

  say(bytes: Uint8Array): void {
    this.emit('data', bytes);
  }

  write(bytes: Uint8Array): boolean {
    this.#written.push(bytes);
    return true;
  }

  end(bytes?: Uint8Array): void {
    if (bytes !== undefined) this.write(bytes);
    this.isEnded = true;
  }

  destroy(): void {
    this.destroyed = true;
    this.isEnded = true;
  }

  destroySoon(): void {
    this.destroy();
  }

  cork(): void {}
  uncork(): void {}
  pause(): void {}
  resume(): void {}
  setTimeout(): void {}
}

/** A client that has logged in, and the server that its session is attached to. */
export interface Pair {
  readonly client: FakeSocket;
  readonly server: FakeSocket;
}

/** The sessions of a worker, without threads or sockets, and with time as the test says. */
export class TableUnderTest {
  readonly gate = SharedGate.allocate(1);
  readonly posted: FromWorker[] = [];
  readonly table: SessionTable;
  readonly #servers: FakeSocket[] = [];
  #nowMs = 1_000;

  constructor(view: ProxyView) {
    const anyPort = { host: '127.0.0.1', port: 0 };
    const settings = {
      worker: 0,
      workers: 1,
      gateBuffer: this.gate.buffer,
      movedIdsBuffer: SharedMovedIds.allocate(4).buffer,
      timingsBuffer: SharedTimings.allocate().buffer,
      addresses: {
        readWrite: anyPort,
        readOnly: anyPort,
        forwardReadWrite: anyPort,
        forwardReadOnly: anyPort,
      },
      tls: null,
      serverTrust: null,
      nodeCredentials: unusedCredentials,
      passwords: new Map([['mover', 'secret']]),
      balancers: [],
      confirmedOnce: ['careful'],
      limits: defaultProxyLimits,
      readMode: 'read-index' as const,
      reservedUsers: [],
    };
    const connect = (): FakeSocket => {
      const server = new FakeSocket();
      this.#servers.push(server);
      return server;
    };
    const world: SessionWorld = {
      monotonicNs: () => BigInt(this.#nowMs * 1e6),
      every: () => () => undefined,
      connect,
      createForecast: () => ({ expectsCommit: () => true, learn: () => undefined }),
      ownAddresses: () => [],
      whenRead: (callback) => callback(),
    };
    const links = { dial: connect, dialForProbes: connect };
    this.table = new SessionTable(settings, (message) => this.posted.push(message), world, links);
    this.gate.open('gate');
    this.gate.renew(neverMs);
    this.table.receive({ kind: 'view', view });
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** The connection to a server that a session has opened last. */
  get newestServer(): FakeSocket {
    return this.#servers.at(-1) ?? new FakeSocket();
  }

  pass(ms: number): void {
    for (let left = ms; left > 0; left -= sweepMs) {
      this.#nowMs += Math.min(left, sweepMs);
      this.table.sweep();
    }
  }

  /** Every round that was asked for is confirmed. */
  confirm(): void {
    this.gate.confirmRound(this.gate.beginRound());
    this.table.receive({ kind: 'confirmed' });
  }

  connect(
    port: PortName = 'readWrite',
    { client = new FakeSocket(), readsFrames = port === 'forwardReadWrite' } = {},
  ): FakeSocket {
    this.table.accept(client, port, { address: '127.0.0.1', port: 1 }, readsFrames);
    return client;
  }

  /** `driver` is the client's `_client_name`. */
  login({ driver }: { readonly driver?: string } = {}): Pair {
    const client = this.connect();
    const server = this.newestServer;
    const isNamed = driver === undefined ? 0 : Capability.connectAttributes;
    server.say(greeting(modern | isNamed));
    client.say(answer(modern | isNamed, 'app', driver));
    server.say(new Response(modern, 2).ok().bytes);
    this.confirm();
    client.take();
    server.take();
    return { client, server };
  }
}
