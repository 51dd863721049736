import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { eventually } from '../support/eventually.ts';
import { logIn, type PortName } from './sql.ts';
import { Cluster } from './systems/cluster.ts';
import type { Host, System } from './systems/system.ts';

/** After this time without recovery, a system needs a person. MySQL retries a full disk in 60 s. */
export const recoveryMsMax = 80_000;

export interface Route extends Pick<ConnectionOptions, 'password' | 'ssl'> {
  /** The default is the primary. */
  readonly host?: Host;
  readonly port?: PortName;
}

/** One system during one day. Disposal closes the day's sessions and removes its trouble. */
export class Scene extends AsyncDisposableStack {
  readonly system: System;
  /** Null on the plain server. */
  readonly cluster: Cluster | null;
  // The roles are those at the start of the day. The plain server's host has all of them.
  readonly hosts: readonly Host[];
  readonly primary: Host;
  readonly replicas: readonly Host[];
  /** The target of switchovers. */
  readonly nearReplica: Host;
  /** The replica that trouble strikes. Both have the same clients. */
  readonly farReplica: Host;

  private constructor(system: System, [primary, ...others]: readonly [Host, ...Host[]]) {
    super();
    this.system = system;
    this.cluster = system instanceof Cluster ? system : null;
    this.hosts = [primary, ...others];
    this.primary = primary;
    this.replicas = others.length > 0 ? others : [primary];
    this.nearReplica = others[0] ?? primary;
    this.farReplica = others[1] ?? primary;
  }

  /** Waits until the system is healthy. */
  static async open(system: System): Promise<Scene> {
    const what = `${system.name} is healthy`;
    return new Scene(system, await eventually(() => system.healthyHosts(), what, recoveryMsMax));
  }

  async connect(user: string, route: Route = {}): Promise<Connection> {
    const { host = this.primary, port = 'readWrite', ...options } = route;
    const isBuiltIn = user === 'app' || user === 'administrator';
    const login = { user, ...(isBuiltIn && { password: this.passwordOf(user) }), ...options };
    return this.adopt(await logIn(host, port, login), (session) => session.destroy());
  }

  /** Keeps trying, as an application does after it has lost its connection. */
  reconnect(user: string, route: Route = {}): Promise<Connection> {
    return eventually(() => this.connect(user, route), `${user} logs in`, recoveryMsMax);
  }

  async root(host: Host = this.primary): Promise<Connection> {
    return this.adopt(await host.connectRoot(), (session) => session.destroy());
  }

  passwordOf(user: 'app' | 'administrator'): string {
    return readFileSync(join(this.system.directory, `${user}.password`), 'utf8').trim();
  }
}
