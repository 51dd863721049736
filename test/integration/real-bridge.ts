import { backgroundTasks } from '../../base/background-tasks.ts';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { beatMs } from '../../base/scheduler.ts';
import type { RepairPeer } from '../../mysql-bridge/consistency/repair/core/repair-types.ts';
import { Backlog } from '../../mysql-bridge/replication/flow/backlog.ts';
import { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import { Bridge } from '../../mysql-bridge/replication/role/bridge.ts';
import type { BridgeParts, ClientGate } from '../../mysql-bridge/replication/role/bridge-parts.ts';
import type { ServerAdmin } from '../../mysql-bridge/server/control/server-admin.ts';
import { systemWorld } from '../../node/system-world.ts';
import { bridgeParts } from '../../node/wiring/bridge-wiring.ts';
import { term } from '../../raft/core/types.ts';
import { ArrayRaft } from '../support/array-raft.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { until } from './source-support.ts';

const pulseMs = backgroundTasks.pulse.everyMs;

/** No periodic task starts while this clock is held. */
class HeldClock extends SystemClock {
  isHeld = false;

  override every(ms: number, callback: () => void): () => void {
    if (ms !== beatMs) return super.every(ms, callback);
    return super.every(1, () => this.isHeld || callback());
  }
}

/**
 * A bridge with a real mysqld and its real monitor, whose node leads, in front of a log without
 * consensus.
 */
export class RealBridge implements AsyncDisposable {
  readonly raft: ArrayRaft;
  readonly mysql: TestMySql;
  readonly bridge: Bridge;
  /** Why the gate to clients was closed. */
  readonly closed: string[] = [];
  readonly states: { readonly kind: string; readonly reason: string }[] = [];
  others: readonly RepairPeer[] = [];
  readonly clock: HeldClock = new HeldClock();
  readonly ledger: TransactionLedger;
  readonly intake: Parameters<typeof bridgeParts>[0]['intake'] = { current: null };
  /** The queries of polls that the server has yet to answer. */
  #unanswered = 0;
  #statesSeen = 0;

  private constructor(mysql: TestMySql, raft: ArrayRaft, ledger: TransactionLedger) {
    this.mysql = mysql;
    this.raft = raft;
    this.ledger = ledger;
    this.bridge = new Bridge(this.#parts(), {
      // Nothing listens on this port, because a replica of this log never has anything to apply.
      source: { host: '127.0.0.1', port: 1, user: 'nobody', password: '' },
      appAccount: null,
      probeTimeoutMs: 60_000,
      diskTimeoutMs: 60_000,
      readerHoldMs: 60_000,
      transferDeadlineMs: 60_000,
    });
    this.bridge.onState(({ kind }) => {
      this.states.push({ kind, reason: this.bridge.status.reason });
    });
  }

  static async primary(): Promise<RealBridge> {
    const mysql = await startTestMySql({ isStarted: false });
    const raft = new ArrayRaft();
    const ledger = await TransactionLedger.open({
      raft,
      checkpointPath: null,
      logger: silentLogger,
      onFailure(error) {
        throw error;
      },
    });
    const node = new RealBridge(mysql, raft, ledger);
    await node.bridge.open();
    node.lead();
    await node.was('primary');
    return node;
  }

  /** Makes the node the leader of the next term, with its first entry committed. */
  lead(): void {
    const leaderTerm = term(this.raft.status.term + 1);
    const leaderReadyIndex = this.raft.append(leaderTerm, null);
    this.raft.commit();
    this.raft.change({ role: 'leader', term: leaderTerm, leaderReadyIndex });
  }

  /** Settles between two polls of the server. */
  async pausePolls(): Promise<void> {
    this.clock.isHeld = true;
    await until(async () => {
      await new Promise(setImmediate);
      return this.#unanswered === 0;
    });
  }

  resumePolls(): void {
    this.clock.isHeld = false;
  }

  /** Polls as fast as the server responds. */
  hurryPolls(): void {
    Object.assign(backgroundTasks.pulse, { everyMs: 1 });
  }

  /** Commits proposals shortly after they arrive, while `work` runs. */
  async committing(work: () => Promise<unknown>): Promise<void> {
    const stop = this.clock.every(1, () => this.raft.commit());
    try {
      await work();
    } finally {
      stop();
    }
  }

  async insert(count: number): Promise<void> {
    const sessions = await Promise.all([this.mysql.connect(), this.mysql.connect()]);
    const inserts = sessions.map(async (session) => {
      for (let done = 0; done < count; done += 1) await session.query('INSERT INTO d.t VALUES ()');
    });
    await Promise.all(inserts);
  }

  /** Waits until the log has `count` entries. */
  async inLog(count: number): Promise<void> {
    await until(() => Promise.resolve(this.raft.status.lastIndex >= count));
  }

  /** Waits for this state to occur after the states that were already awaited. */
  async was(kind: string): Promise<void> {
    const find = (): number =>
      this.states.findIndex((state, at) => at >= this.#statesSeen && state.kind === kind);
    await until(() => Promise.resolve(find() !== -1));
    this.#statesSeen = find() + 1;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    Object.assign(backgroundTasks.pulse, { everyMs: pulseMs });
    this.resumePolls();
    await this.bridge.close();
    await this.ledger.close();
    await this.mysql[Symbol.asyncDispose]();
  }

  /** Builds the bridge's parts as a real node does. */
  #parts(): BridgeParts {
    const { raft, mysql } = this;
    const { server, account, installation } = mysql;
    const parts = bridgeParts({
      raft,
      server,
      account,
      installation,
      logger: silentLogger,
      world: systemWorld(this.clock),
      ledger: this.ledger,
      backlog: new Backlog({ log: raft, ledger: this.ledger }),
      gate: this.#gate(),
      intake: this.intake,
      listeners: {},
      dataDirectory: mysql.directory,
      otherServers: () => Promise.resolve(this.others),
      dumpServerId: 9001,
      dumpUuid: 'aaaaaaaa-0000-0000-0000-000000000001',
    });
    return { ...parts, connectAdmin: async () => this.#counted(await parts.connectAdmin()) };
  }

  #counted(admin: ServerAdmin): ServerAdmin {
    const count =
      <Args extends unknown[], Answer>(ask: (...args: Args) => Promise<Answer>) =>
      (...args: Args): Promise<Answer> => {
        this.#unanswered += 1;
        return ask.apply(admin, args).finally(() => {
          this.#unanswered -= 1;
        });
      };
    const { pulse, probe, executedGtids } = admin;
    return Object.assign(admin, {
      pulse: count(pulse),
      probe: count(probe),
      executedGtids: count(executedGtids),
    });
  }

  #gate(): ClientGate {
    return {
      openGate: () => undefined,
      closeGate: (reason) => {
        this.closed.push(reason);
      },
      renewPermissions: () => undefined,
      endLocalReadOnlySessions: () => Promise.resolve(),
      endReaders: () => undefined,
      holdStatements: () => Promise.resolve({ kind: 'quiet' }),
      releaseStatements: () => undefined,
    };
  }
}
