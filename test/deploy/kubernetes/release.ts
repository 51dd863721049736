import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import type { ClusterSummary } from '../../../node/cluster/status/cluster-summary.ts';
import type { ClusterStatus } from '../../../node/cluster/status/node-status.ts';
import { eventually } from '../../support/eventually.ts';
import { boxPaths, run } from '../box.ts';
import { fieldOf, kubectl } from './kubectl.ts';

/** The chart as users get it. */
export const chart: string = join(boxPaths.installed, 'lib/node_modules/binraft/deploy/chart');

type Status = ClusterStatus & { readonly summary: ClusterSummary };

/** One Helm release of the chart, in the namespace `default`. */
export class Release {
  readonly name: string;
  /** The argument with which kubectl selects the pods or the volume claims of the nodes. */
  readonly selector: string;

  constructor(name: string) {
    this.name = name;
    this.selector = `--selector=app.kubernetes.io/instance=${name},app.kubernetes.io/component=node`;
  }

  helm(command: string, ...args: readonly string[]): Promise<string> {
    return run(['helm', command, this.name, ...args]);
  }

  install(...args: readonly string[]): Promise<void> {
    return this.installFrom(chart, ...args);
  }

  /** All pods share one small host, which may stall for longer than the default timeouts. */
  async installFrom(directory: string, ...args: readonly string[]): Promise<void> {
    const extraEnv = [
      { name: 'BINRAFT_DEADLINE_SCALE', value: '3' },
      { name: 'AWS_EC2_METADATA_DISABLED', value: 'true' },
    ];
    const small = [
      `--set-json=extraEnv=${JSON.stringify(extraEnv)}`,
      '--set=resources.requests.memory=1Gi',
    ];
    await this.helm('install', directory, '--timeout=10m', ...small, ...args);
  }

  async upgrade(...args: readonly string[]): Promise<void> {
    const options = ['--reset-then-reuse-values', '--history-max=0', '--timeout=10m'];
    await this.helm('upgrade', chart, ...options, ...args);
  }

  async uninstall(): Promise<void> {
    await this.helm('uninstall', '--wait', '--cascade=foreground');
  }

  /** Runs a command in the first pod. */
  exec(...command: readonly string[]): Promise<string> {
    return kubectl('exec', `${this.name}-0`, '--', ...command);
  }

  /** Returns one field of each pod. */
  async podFields(path: string): Promise<readonly string[]> {
    return (await fieldOf(`.items[*]${path}`, 'pods', this.selector)).split(' ').filter(Boolean);
  }

  async password(account: string): Promise<string> {
    return atob(await fieldOf(`.data.${account}\\.password`, 'secret', this.name));
  }

  /** The address of the read-write Service, or of the Service with this suffix. */
  address(suffix = ''): Promise<string> {
    return fieldOf('.spec.clusterIP', 'service', this.name + suffix);
  }

  async query(sql: string, suffix = ''): Promise<readonly RowDataPacket[]> {
    const [host, password] = await Promise.all([this.address(suffix), this.password('app')]);
    const session = await createConnection({ host, user: 'app', password, connectTimeout: 60_000 });
    try {
      return (await session.query<RowDataPacket[]>(sql))[0];
    } finally {
      session.destroy();
    }
  }

  /** Asks the first pod over HTTP, because polling with `kubectl exec` would keep a core busy. */
  async status(): Promise<Status> {
    const [address] = await this.podFields('.status.podIP');
    const credentials = btoa(`administrator:${await this.password('administrator')}`);
    const response = await fetch(`http://${address}:7105/cluster`, {
      headers: { authorization: `Basic ${credentials}` },
      signal: AbortSignal.timeout(20_000),
    });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Status;
  }

  /** Waits until the cluster consists of this many healthy voters, and returns the primary. */
  healthy(size = 3): Promise<string> {
    return eventually(async () => {
      const wait = kubectl('wait', 'pods', this.selector, '--for=condition=Ready', '--timeout=10s');
      if ((await wait.catch(() => null)) === null) return null;
      const { nodes, summary } = await this.status();
      if (nodes.length === size && summary.failuresSurvived === (size - 1) / 2)
        return summary.primary;
      throw new Error(`${nodes.length} members: ${summary.problems.map(({ code }) => code)}`);
    }, `${this.name} has ${size} healthy nodes`);
  }

  async problem(code: string): Promise<void> {
    await eventually(
      async () => (await this.status()).summary.problems.find((each) => each.code === code) ?? null,
      `the status of ${this.name} has the problem ${code}`,
    );
  }

  /** Runs a change, and fails if it has replaced or restarted one of the first three pods. */
  async withoutRestart(change: () => Promise<void>): Promise<void> {
    const containers = async (): Promise<readonly string[]> =>
      (await this.podFields('.status.containerStatuses[0].containerID')).slice(0, 3);
    const before = await containers();
    await change();
    assert.deepEqual(await containers(), before, 'a pod was restarted');
  }
}
