import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { SeededRandom } from '../../../base/random.ts';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import type { BinraftCluster } from '../../support/binraft-cluster.ts';
import { anyTls } from '../../support/cluster-settings.ts';
import { eventually } from '../../support/eventually.ts';
import { type LoadCount, switchoverLoad } from './judge.ts';

const host = '127.0.0.1';
const timeoutMs = 60_000;
const connectionPauseMs = 250;
const switchoverPauseMs = 20_000;

/**
 * Short connections, failed logins and switchovers. Each connection goes to a random node and port,
 * with or without TLS. An error is counted, and ends nothing.
 */
export class SideLoads implements Disposable {
  /** Pauses the switchovers. */
  isCalm = false;
  readonly counts: Record<string, LoadCount> = {};
  /** How often each error occurred. */
  readonly errors = new Map<string, number>();
  readonly findings = new Set<string>();
  readonly #cluster: BinraftCluster;
  readonly #random = new SeededRandom(1);
  #isStopped = false;

  constructor(cluster: BinraftCluster) {
    this.#cluster = cluster;
    const connections: Record<string, () => Promise<void>> = {
      'connections without TLS': () => this.#visit(false),
      'connections with TLS': () => this.#visit(true),
      'connections dropped in a transaction': () => this.#vanish(),
      'connections reset before the login': () => this.#reset(),
      'logins with a wrong password': () => this.#failLogin('app'),
      'logins of unknown users': () => this.#failLogin(`u${randomBytes(8).toString('hex')}`),
    };
    for (const [name, work] of Object.entries(connections))
      void this.#repeat(name, connectionPauseMs, work);
    void this.#repeat(switchoverLoad, switchoverPauseMs, () => this.#switchOver());
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
  }

  async #repeat(name: string, pauseMs: number, work: () => Promise<void>): Promise<void> {
    let [done, errors] = [0, 0];
    while (!this.#isStopped) {
      this.counts[name] = { done, errors };
      await delay(pauseMs, null, { ref: false });
      if (this.#isStopped || (name === switchoverLoad && this.isCalm)) continue;
      try {
        await work();
        done += 1;
      } catch (thrown) {
        errors += 1;
        // Without numbers and user names, the messages fall into a few kinds.
        const kind = `${name}: ${messageOf(thrown).replaceAll(/\b(u[\da-f]{16}|\d+)/g, 'N')}`;
        this.errors.set(kind, (this.errors.get(kind) ?? 0) + 1);
      }
    }
  }

  async #visit(hasTls: boolean): Promise<void> {
    const session = await this.#logIn({ hasTls });
    using _ = { [Symbol.dispose]: () => session.destroy() };
    await session.execute('SELECT pad FROM soak.mixed WHERE id = ?', [this.#random.below(0, 999)]);
    await session.end();
  }

  /** Leaves a transaction and a prepared statement behind, and sends no `COM_QUIT`. */
  async #vanish(): Promise<void> {
    const session = await this.#logIn({});
    using _ = { [Symbol.dispose]: () => session.destroy() };
    await session.query('BEGIN');
    await session.execute('SELECT COUNT(*) FROM soak.mixed WHERE id < ?', [100]);
  }

  async #reset(): Promise<void> {
    const socket = connect({ host, port: this.#anyPort() }).on('error', () => undefined);
    using _ = { [Symbol.dispose]: () => socket.destroy() };
    await once(socket, 'data', { signal: AbortSignal.timeout(timeoutMs) });
    socket.resetAndDestroy();
  }

  async #failLogin(user: string): Promise<void> {
    try {
      (await this.#logIn({ user, password: 'wrong' })).destroy();
      this.findings.add('a login with a wrong password succeeded');
    } catch (thrown) {
      if (codeOf(thrown) !== 'ER_ACCESS_DENIED_ERROR') throw thrown;
    }
  }

  /** The nodes lead in turn. A target that lags is refused, and is asked again. */
  async #switchOver(): Promise<void> {
    const { nodes } = this.#cluster;
    const { node } = await this.#cluster.leader();
    const target = nodes[(nodes.findIndex(({ id }) => id === node) + 1) % nodes.length]?.id ?? null;
    await eventually(
      async () => {
        if (this.#isStopped) return true;
        const { outcome, reason } = await this.#cluster.transfer(target);
        if (outcome !== 'handed-over') throw new Error(`${outcome}: ${reason}`);
        return true;
      },
      `${target} takes over`,
      timeoutMs,
    );
  }

  async #logIn({
    user = 'app',
    password = this.#cluster.appPassword,
    hasTls = this.#random.below(0, 2) === 0,
  }): Promise<Connection> {
    const options = { host, port: this.#anyPort(), user, password, connectTimeout: timeoutMs };
    const session = await createConnection({ ...options, ...(hasTls && anyTls) });
    session.on('error', () => undefined);
    return session;
  }

  #anyPort(): number {
    const ports = this.#cluster.nodes.flatMap((node) => [node.readWritePort, node.readOnlyPort]);
    return ports[this.#random.below(0, ports.length)] ?? 0;
  }
}
