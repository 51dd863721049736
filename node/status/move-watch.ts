import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import type { CheckReporting } from '../../base/failing-checks.ts';
import { type ScheduledTask, schedule } from '../../base/scheduler.ts';
import {
  parseWayBack,
  type WayBack,
  wayBackSql,
  wayBackUser,
} from '../../mysql-bridge/consumers/way-back.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { moveSchema } from '../../mysql-bridge/formats/protocol/move-phase.ts';
import { driverTlsOptions } from '../../mysql-bridge/server/client/ssl-mode.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import {
  type DatabaseMove,
  isMovePhase,
  type WayBackStatus,
} from '../cluster/status/move-status.ts';
import { WayBackLag } from './way-back-lag.ts';

export interface MoveWatchOptions extends CheckReporting {
  /** A connection to the node's own server. */
  readonly connection: SqlConnection;
  readonly isPrimary: () => boolean;
  /** Returns all transactions that the cluster has committed. */
  readonly committed: () => Promise<GtidSet>;
  readonly clock: Clock;
}

const timeoutMs = scaledDeadline(3000);
const moveSql = `SELECT source, phase, lag_seconds, UNIX_TIMESTAMP() - reported_at AS silent,
    (SELECT ${wayBackSql} FROM mysql.user WHERE User = '${wayBackUser}' AND Host = '%') AS way_back
  FROM ${moveSchema}.state LIMIT 1`;

/** On the primary, polls the state of a move, and after the cutover also the old server. */
export class MoveWatch {
  readonly #options: MoveWatchOptions;
  readonly #task: ScheduledTask;
  #mayHaveMove = true;
  #lag = new WayBackLag();
  #status: DatabaseMove | null = null;

  constructor(options: MoveWatchOptions) {
    this.#options = options;
    this.#task = schedule(options, 'move', {
      run: async () => this.#take(options.isPrimary() ? await this.#read() : null),
      isUrgent: () => this.#status !== null || (this.#mayHaveMove && options.isPrimary()),
      onFailure: () => this.#take(null),
    });
  }

  get status(): DatabaseMove | null {
    return this.#status;
  }

  close(): void {
    void this.#task.stop();
    this.#options.connection.close();
  }

  #take(status: DatabaseMove | null): void {
    this.#status = status;
    this.#mayHaveMove ||= !this.#options.isPrimary();
    if (!status?.wayBack) this.#lag = new WayBackLag();
  }

  async #read(): Promise<DatabaseMove | null> {
    const { connection } = this.#options;
    const tables = await connection.query(
      `SELECT 1 FROM information_schema.tables WHERE table_schema = '${moveSchema}' AND table_name = 'state' AND table_type = 'BASE TABLE'`,
      { timeoutMs },
    );
    this.#mayHaveMove = tables.length > 0;
    const [row] = this.#mayHaveMove ? await connection.query(moveSql, { timeoutMs }) : [];
    const phase = String(row?.['phase']);
    if (row === undefined || !isMovePhase(phase)) return null;
    const wayBack = phase === 'switched' ? parseWayBack(row['way_back']) : undefined;
    return {
      source: String(row['source']),
      phase,
      // A report that is dated in the future must not hide that no other has followed.
      silentSeconds: Math.abs(Number(row['silent'])),
      lagSeconds:
        phase !== 'following' || row['lag_seconds'] === null ? null : Number(row['lag_seconds']),
      wayBack: wayBack === undefined ? null : await this.#readWayBack(wayBack),
    };
  }

  async #readWayBack(wayBack: WayBack): Promise<WayBackStatus> {
    const { host, port, user, password } = wayBack.monitor;
    const address = host.startsWith('/') ? { socketPath: host } : { host, port };
    const tls = wayBack.monitor.hasTls && driverTlsOptions(wayBack.monitor);
    let server: Connection | undefined;
    try {
      server = await createConnection({
        ...address,
        ...tls,
        user,
        password,
        connectTimeout: timeoutMs,
      });
      server.on('error', () => undefined);
      const sql = 'SELECT @@GLOBAL.gtid_executed AS gtids, @@GLOBAL.super_read_only AS fenced';
      const [[row]] = await server.query<RowDataPacket[]>({ sql, timeout: timeoutMs });
      await server.end();
      return this.#lag.take(wayBack, {
        nowMs: this.#options.clock.monotonicMs(),
        executed: GtidSet.parse(String(row?.['gtids'])),
        isReadOnly: Number(row?.['fenced']) === 1,
        committed: await this.#options.committed(),
      });
    } catch (thrown) {
      server?.destroy();
      return { lag: null, fault: `the primary cannot reach it: ${messageOf(thrown)}` };
    }
  }
}
