import { createServer, type Socket } from 'node:net';
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../../base/assert.ts';
import { SystemClock } from '../../base/clock.ts';
import { closeIfInReserve } from '../../base/descriptors.ts';
import { bypassStreams, enableDirectSockets } from '../../base/direct-socket.ts';
import { plainAddress } from '../../base/ip-address.ts';
import { defaultPendingLimits, PendingLogins } from '../../base/pending-logins.ts';
import type { TlsAcceptor } from '../../base/tls-acceptor.ts';
import { balancedOrigin, type ClientOrigin } from '../core/login/proxy-header.ts';
import type { PortName, ProxyCertificates } from '../options.ts';
import { isForwarding } from './binding.ts';
import { type ConnectionCount, ConnectionSpread } from './connection-spread.ts';
import { readHeader } from './header-reader.ts';
import { Listeners } from './listeners.ts';
import { Networks } from './networks.ts';
import { NodeLinks } from './node-links.ts';
import { answerProbes } from './probe-link.ts';
import { portFullError } from './refuse-client.ts';
import type { SessionSocket } from './session-socket.ts';
import { SessionTable, sweepMs } from './session-table.ts';
import { systemWorld } from './system-world.ts';
import { TlsClient, tlsForClients } from './tls-client.ts';
import type { FromWorker, ToWorker, WorkerSettings, WorkerStart } from './worker-messages.ts';

/** How long clients may take to read the last error when the node closes. */
const closeMs = 500;

/**
 * A worker thread: its own listeners on the ports that all workers share, and the sessions that
 * come in by them.
 */
class ProxyWorker {
  readonly #settings: WorkerSettings;
  readonly #post: (message: FromWorker) => void;
  readonly #table: SessionTable;
  readonly #links: NodeLinks;
  #tls: TlsAcceptor | null;
  readonly #balancers: Networks;
  readonly #listeners: Listeners;
  readonly #pending = new Map<PortName, PendingLogins>();
  #sweep: NodeJS.Timeout | null = null;

  constructor({ settings, spreadLinks }: WorkerStart, post: (message: FromWorker) => void) {
    this.#settings = settings;
    this.#post = post;
    this.#balancers = new Networks(settings.balancers);
    this.#links = new NodeLinks({
      credentials: settings.nodeCredentials,
      clock: new SystemClock(),
      linkSilenceMs: settings.limits.linkSilenceMs,
      workers: settings.workers,
      log: (event, fields) => this.#table.log(event, fields),
    });
    this.#table = new SessionTable(settings, post, systemWorld, this.#links);
    this.#tls = this.#acceptorFor(settings);
    const spread = new ConnectionSpread(spreadLinks, this.#accept.bind(this));
    this.#listeners = new Listeners(settings.addresses, (name) =>
      createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
        const lastBytes = isForwarding(name) ? undefined : portFullError;
        if (closeIfInReserve(socket, 'client', lastBytes)) this.#lackedDescriptor();
        else spread.accept(socket, name);
      }),
    );
  }

  async open(): Promise<void> {
    const failure = await this.#listeners.open();
    this.#post(failure === null ? { kind: 'listening' } : { kind: 'listen-failed', ...failure });
  }

  receive(message: ToWorker): void {
    if (message.kind === 'view') this.#links.follow(message.view);
    if (message.kind === 'close') this.#close();
    else if (message.kind === 'certificates') this.#renew(message.certificates);
    else this.#table.receive(message);
    if (message.kind === 'drain') this.#setDrained(message.stage !== 'none');
    if (!this.#table.isIdle) this.#keepSweeping();
  }

  /** Handshakes in progress finish with the previous certificates. */
  #renew(certificates: ProxyCertificates): void {
    this.#tls = this.#acceptorFor(certificates);
    this.#links.renew(certificates.nodeCredentials);
  }

  #setDrained(isDrained: boolean): void {
    if (isDrained) this.#listeners.drain();
    else this.#listeners.resume((failure) => this.#table.log('port-not-reopened', { ...failure }));
  }

  #acceptorFor({ tls }: ProxyCertificates): TlsAcceptor | null {
    return tls === null ? null : tlsForClients(tls, this.#table.log.bind(this.#table));
  }

  /** A worker without sessions sleeps: it would wake up ten times a second for nothing. */
  #keepSweeping(): void {
    if (this.#sweep !== null) return;
    this.#table.sweep();
    this.#sweep = setInterval(() => {
      this.#table.sweep();
      if (this.#table.isIdle) this.#stopSweeping();
    }, sweepMs);
  }

  #stopSweeping(): void {
    if (this.#sweep !== null) clearInterval(this.#sweep);
    this.#sweep = null;
  }

  #lackedDescriptor(): void {
    this.#table.gate.countRefused();
    this.#links.closeIdle();
  }

  #accept(socket: Socket, name: PortName, count: ConnectionCount): void {
    // The default of ten probes would end idle sessions in a disturbance of ten seconds.
    socket.setKeepAlive(true, 30_000, 1000, 20);
    this.#keepSweeping();
    if (isForwarding(name)) this.#acceptForwarded(socket, name, count);
    else if (this.#balancers.has(originOf(socket).address))
      this.#acceptBalanced(socket, name, this.#pendingAt(name));
    else this.#table.accept(this.#client(socket), name, originOf(socket));
  }

  /** Limits the connections that still wait for the first bytes of a node or a load balancer. */
  #pendingAt(name: PortName): PendingLogins {
    const { loginTimeoutMs: deadlineMs, sessionsMax } = this.#settings.limits;
    const connectionsMax = Math.max(sessionsMax, defaultPendingLimits.connectionsMax);
    const pending =
      this.#pending.get(name) ??
      new PendingLogins(new SystemClock(), { deadlineMs, connectionsMax });
    this.#pending.set(name, pending);
    return pending;
  }

  #acceptForwarded(socket: Socket, name: PortName, count: ConnectionCount): void {
    const pending = this.#pendingAt(name);
    pending.add(socket);
    this.#links.accept(socket, count, (forwarded) => {
      pending.loggedIn(socket);
      this.#keepSweeping();
      const { kind, socket: client } = forwarded;
      if (kind === 'probes') answerProbes(client, this.#table.gate);
      else this.#table.accept(client, name, forwarded.origin, kind === 'session');
    });
  }

  #acceptBalanced(socket: Socket, name: PortName, pending: PendingLogins): void {
    pending.add(socket);
    const destroy = (): void => void socket.destroy();
    socket.on('error', destroy).on('end', destroy);
    readHeader(socket, (origin) => {
      pending.loggedIn(socket);
      socket.off('end', destroy);
      this.#keepSweeping();
      this.#table.accept(this.#client(socket), name, balancedOrigin(origin, originOf(socket)));
    });
  }

  #client(socket: Socket): SessionSocket {
    bypassStreams(socket);
    if (this.#tls === null) return socket;
    return new TlsClient(socket, this.#tls, this.#settings.limits.preAuthPacketBytesMax);
  }

  #close(): void {
    this.#keepSweeping();
    this.#listeners.close();
    this.#links.close();
    this.#table.close();
    const deadlineMs = this.#table.nowMs + closeMs;
    const timer = setInterval(() => {
      const isBusy = !this.#table.isEmpty || this.#table.audit?.isWaiting === true;
      if (isBusy && this.#table.nowMs < deadlineMs) return;
      clearInterval(timer);
      this.#stopSweeping();
      this.#table.audit?.close();
      this.#post({ kind: 'closed' });
    }, 10);
  }
}

function originOf({ remoteAddress = '', remotePort = 0 }: Socket): ClientOrigin {
  return { address: plainAddress(remoteAddress), port: remotePort };
}

const port = parentPort;
assert(port !== null, 'this file is run as a worker thread');
const toMain = (message: FromWorker): void => port.postMessage(message);
await enableDirectSockets({ warn: (event, fields = {}) => toMain({ kind: 'log', event, fields }) });
// The main thread is the only one that starts this file, with settings of this type.
// A message wakes it as soon as `Atomics.waitAsync` would, which needs more care.
const worker = new ProxyWorker(workerData as WorkerStart, toMain);
port.on('message', (message: ToWorker) => worker.receive(message));
await worker.open();
