import { after } from '../../../base/clock.ts';
import type { Random } from '../../../base/random.ts';
import type { CommitForecast } from '../../../proxy/core/commit-forecast.ts';
import type { ProxyPlatform } from '../../../proxy/node-proxy.ts';
import { type PortName, portNames } from '../../../proxy/options.ts';
import { SharedGate } from '../../../proxy/shared-gate.ts';
import { answerProbes } from '../../../proxy/worker/probe-link.ts';
import type { ServerAddress } from '../../../proxy/worker/session-socket.ts';
import { SessionTable, sweepMs } from '../../../proxy/worker/session-table.ts';
import type { FromWorker, ToWorker } from '../../../proxy/worker/worker-messages.ts';
import type { WorkerPoolOptions, Workers } from '../../../proxy/worker-pool.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import { type ByteConnections, ByteSocket } from './byte-socket.ts';

/**
 * The connections of each listener of a proxy, and of the client port of servers: a port is a
 * number in every address.
 */
export interface ProxyWires {
  readonly ports: Readonly<Record<PortName, ByteConnections>>;
  readonly mysql: ByteConnections;
  /** Real nodes tell these from sessions in the TLS handshake. */
  readonly probes: ByteConnections;
}

/** Numbers of ports, the same on every host. */
export const portNumbers: Readonly<Record<PortName | 'mysql' | 'unused', number>> = {
  readWrite: 1,
  readOnly: 2,
  forwardReadWrite: 3,
  forwardReadOnly: 4,
  mysql: 5,
  /** For listeners that the simulation connects by other means. */
  unused: 6,
};

/** Hosts of accounts are not simulated: everybody is on the machine of the server. */
const simulatedOrigin = { address: '127.0.0.1', port: 0 };

/** A message between threads takes up to this long. */
const messageUsMax = 60;
const closeMs = 500;

/**
 * The worker threads of a proxy as parts of one simulated process, which talk by messages that take
 * time.
 */
export function simPlatform(process: SimProcess, wires: ProxyWires): ProxyPlatform {
  return {
    claimPorts: (addresses) => Promise.resolve(addresses),
    createWorkers: (options) => new SimWorkers(process, wires, options),
  };
}

class SimWorkers implements Workers {
  readonly #process: SimProcess;
  readonly #wires: ProxyWires;
  readonly #options: WorkerPoolOptions;
  readonly #random: Random;
  readonly #forecastRandom: Random;
  readonly #tables: SessionTable[] = [];
  readonly #stops: (() => void)[] = [];
  /** Messages of one direction arrive in the order in which they were sent. */
  readonly #newestArrivalUs = new Map<string, number>();
  #accepted = 0;
  /** Safety must not depend on the forecast for a command, so here it is random. */
  readonly #coin: CommitForecast = {
    expectsCommit: () => this.#forecastRandom.below(0, 2) === 1,
    learn: () => undefined,
  };

  constructor(process: SimProcess, wires: ProxyWires, options: WorkerPoolOptions) {
    this.#process = process;
    this.#random = process.simulation.random(`threads ${process.host.name}`);
    this.#forecastRandom = process.simulation.random(`forecasts ${process.host.name}`);
    this.#wires = wires;
    this.#options = options;
  }

  open(): Promise<void> {
    const { workers, settings } = this.#options;
    for (let worker = 0; worker < workers; worker += 1) {
      const table = new SessionTable(
        { ...settings, worker },
        (message) => this.#toMain(worker, message),
        {
          monotonicNs: () => BigInt(Math.floor(this.#process.clock.monotonicMs() * 1e6)),
          every: (ms, callback) => this.#process.clock.every(ms, callback),
          connect: (address) => this.#connect(address),
          ownAddresses: () => [],
          whenRead: (callback) => void after(this.#process.clock, 0, callback),
          createForecast: () => this.#coin,
        },
        {
          dial: (address) => this.#connect(address),
          dialForProbes: ({ host }) =>
            ByteSocket.connecting(this.#process, this.#wires.probes, `${host}/sidecar`),
        },
      );
      this.#tables.push(table);
      this.#stops.push(this.#process.clock.every(sweepMs, () => table.sweep()));
    }
    for (const name of portNames) {
      const stop = this.#wires.ports[name].listen(this.#process, (transport) => {
        const client = ByteSocket.accepted(this.#process, transport, { allowHalfOpen: true });
        this.#accepted += 1;
        this.#tables[this.#accepted % workers]?.accept(client, name, simulatedOrigin, true);
      });
      this.#stops.push(stop);
    }
    const gate = new SharedGate(settings.gateBuffer);
    this.#stops.push(
      this.#wires.probes.listen(this.#process, (transport) =>
        answerProbes(ByteSocket.accepted(this.#process, transport, { allowHalfOpen: true }), gate),
      ),
    );
    return Promise.resolve();
  }

  post(worker: number, message: ToWorker): void {
    this.#travel(`to ${worker}`, () => {
      if (message.kind !== 'close' && message.kind !== 'certificates')
        this.#tables[worker]?.receive(message);
    });
  }

  postAll(message: ToWorker): void {
    for (const worker of this.#tables.keys()) this.post(worker, message);
  }

  async close(): Promise<void> {
    for (const table of this.#tables) table.close();
    await this.#process.clock.delay(closeMs);
    await this.terminate();
  }

  terminate(): Promise<void> {
    for (const stop of this.#stops.splice(0)) stop();
    return Promise.resolve();
  }

  #toMain(worker: number, message: FromWorker): void {
    this.#travel(`from ${worker}`, () => this.#options.onMessage(worker, message));
  }

  #travel(lane: string, arrive: () => void): void {
    const { simulation } = this.#process;
    const drawnUs = simulation.nowUs + this.#random.below(5, messageUsMax);
    const arrivesUs = Math.max(drawnUs, this.#newestArrivalUs.get(lane) ?? 0);
    this.#newestArrivalUs.set(lane, arrivesUs);
    simulation.at(arrivesUs, () => this.#process.enter(arrive));
  }

  #connect({ host, port }: ServerAddress): ByteSocket {
    const isLocal = port === portNumbers.mysql;
    const to = isLocal ? `${this.#process.host.name}/mysqld` : `${host}/sidecar`;
    const name = portNames.find((candidate) => portNumbers[candidate] === port);
    const wire = isLocal || name === undefined ? this.#wires.mysql : this.#wires.ports[name];
    return ByteSocket.connecting(this.#process, wire, to);
  }
}
