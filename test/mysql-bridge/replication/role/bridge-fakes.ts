import { silentLogger } from '../../../../base/logger.ts';
import type { RepairPeer } from '../../../../mysql-bridge/consistency/repair/core/repair-types.ts';
import type { Gtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../../../mysql-bridge/formats/binlog/position.ts';
import { LogCosts } from '../../../../mysql-bridge/replication/flow/core/log-costs.ts';
import type { Intake } from '../../../../mysql-bridge/replication/intake/intake.ts';
import type {
  Gaps,
  Ledger,
  MissingTransaction,
} from '../../../../mysql-bridge/replication/ledger/ledger.ts';
import type {
  BridgeOptions,
  BridgeParts,
  ClientGate,
} from '../../../../mysql-bridge/replication/role/bridge-parts.ts';
import type { ApplierFailure } from '../../../../mysql-bridge/replication/role/core/applier-errors.ts';
import type { CommitWaits } from '../../../../mysql-bridge/replication/role/core/commit-progress.ts';
import type { ApplierBlocker } from '../../../../mysql-bridge/replication/role/core/reader-holds.ts';
import type {
  Bypasses,
  RestoredSettings,
} from '../../../../mysql-bridge/replication/role/core/server-trust.ts';
import type { ServerAdmin } from '../../../../mysql-bridge/server/control/server-admin.ts';
import type { ServerPulse } from '../../../../mysql-bridge/server/control/server-pulse.ts';
import type {
  MySqlExit,
  MySqlServer,
  RebuildMark,
  ServerDiskFault,
} from '../../../../mysql-bridge/server/mysql-server.ts';
import { type LogIndex, logIndex, term } from '../../../../raft/core/types.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

/** Records the calls to all fakes, in one sequence. */
export class Calls {
  readonly list: string[] = [];
  readonly #failing = new Map<string, Error>();

  /** A call of this name is refused from now on. */
  fail(name: string, error: Error = new Error(`${name} failed`)): void {
    this.#failing.set(name, error);
  }

  /** Lets calls of this name succeed again. */
  repair(name: string): void {
    this.#failing.delete(name);
  }

  async make(name: string): Promise<void> {
    await Promise.resolve();
    this.record(name);
    const error = this.#failing.get(name);
    if (error !== undefined) throw error;
  }

  record(name: string): void {
    this.list.push(name);
  }

  /** Returns the calls since the previous `taken`. */
  taken(): string[] {
    return this.list.splice(0);
  }
}

export class FakeAdmin implements ServerAdmin {
  executed = '';
  end: BinlogPosition = { file: 'binlog.000001', offset: 158n };
  /** The semisync faults for the next polls, one list for each. */
  readonly semisync: (readonly string[])[] = [];
  semisyncBypasses: string[] = [];
  isSettingOnly = false;
  /** The reasons for doubt that the next checks find. */
  readonly doubts: string[] = [];
  /** The wrong settings that cannot be set back. */
  settings: string[] = [];
  replica: string[] = [];
  failure: ApplierFailure | null = null;
  waits: CommitWaits | null = null;
  probes: boolean[] = [];
  /** The applier makes no progress while this has any session. */
  blocking: readonly ApplierBlocker[] = [];
  onProbe: () => void = () => undefined;
  isClosed = false;
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  executedGtids(): Promise<string> {
    return this.isClosed ? Promise.reject(new Error('closed')) : Promise.resolve(this.executed);
  }
  async pulse({ withSemisync }: { readonly withSemisync: boolean }): Promise<ServerPulse> {
    const bypasses = withSemisync ? await this.bypasses() : null;
    return { executed: await this.executedGtids(), hasRequest: false, bypasses };
  }
  serverUuid(): Promise<string> {
    return Promise.resolve('');
  }
  replaceExecuted(): Promise<void> {
    return Promise.reject(new Error('the simulation covers this'));
  }

  async markExecuted(gtidSet: string): Promise<void> {
    await this.#calls.make('mark-executed');
    this.executed = GtidSet.parse(this.executed).union(GtidSet.parse(gtidSet)).toString();
  }
  syncToDisk(): Promise<void> {
    return this.#calls.make('sync');
  }
  binlogEnd(): Promise<BinlogPosition> {
    return Promise.resolve(this.end);
  }
  waitForExecuted(): Promise<boolean> {
    return Promise.resolve(this.blocking.length === 0);
  }
  waitForApplied(): Promise<boolean> {
    return this.waitForExecuted();
  }
  killQuery(): Promise<void> {
    return Promise.resolve();
  }
  blockingSessions(): Promise<readonly ApplierBlocker[]> {
    return Promise.resolve(this.blocking);
  }
  follow(): Promise<void> {
    return this.#calls.make('follow');
  }
  stopFollowing(): Promise<void> {
    return this.#calls.make('stop-following');
  }
  setWritable(isWritable: boolean): Promise<void> {
    return this.#calls.make(isWritable ? 'writable' : 'read-only');
  }
  setSuperReadOnly(isOn: boolean): Promise<void> {
    return this.#calls.make(`super-read-only-${isOn}`);
  }
  setFlush(role: string): Promise<void> {
    return this.#calls.make(`flush-${role}`);
  }
  setEventScheduler(isOn: boolean): Promise<void> {
    return this.#calls.make(isOn ? 'events-on' : 'events-off');
  }
  restoreSettings(): Promise<RestoredSettings> {
    return Promise.resolve({ restored: [], unsafe: this.settings });
  }
  restoreSemisync(): Promise<void> {
    this.semisyncBypasses = [];
    return Promise.resolve();
  }
  restoreInstruments(): Promise<readonly string[]> {
    return Promise.resolve([]);
  }
  unloggedWriteDoubt(): Promise<string | null> {
    return Promise.resolve(this.doubts.shift() ?? null);
  }
  semisyncFaults(): Promise<readonly string[]> {
    return Promise.resolve(this.semisync.shift() ?? []);
  }
  bypasses(): Promise<Bypasses> {
    return Promise.resolve({
      semisync: this.semisyncBypasses,
      isSettingOnly: this.isSettingOnly,
      isReplica: false,
    });
  }
  replicaFaults(): Promise<readonly string[]> {
    return Promise.resolve(this.replica);
  }
  applierFailure(): Promise<ApplierFailure | null> {
    return Promise.resolve(this.failure);
  }
  applyAgain(): Promise<void> {
    return this.#calls.make('apply-again');
  }
  installPlugin(name: string): Promise<void> {
    return this.#calls.make(`install-${name}`);
  }
  commitWaits(): Promise<CommitWaits | null> {
    return Promise.resolve(this.waits);
  }
  waitsForAcks(): Promise<boolean> {
    return Promise.resolve(true);
  }
  probe(): Promise<boolean> {
    this.onProbe();
    return Promise.resolve(this.probes.shift() ?? true);
  }
  killConnections(connectionIds: readonly number[]): Promise<void> {
    this.blocking = this.blocking.filter(({ connectionId }) => {
      return !connectionIds.includes(connectionId);
    });
    return this.#calls.make(`kill-${connectionIds.join('-')}`);
  }
  previewAppAccount(): Promise<void> {
    return Promise.resolve();
  }
  async ensureAppAccount(): Promise<'settled'> {
    await this.#calls.make('app-account');
    return 'settled';
  }
  readonly accountReader = {
    readAccounts: async () => [],
    hasTlsAccounts: async () => false,
    readOpenAccounts: async () => ({ hosts: [], unusual: [] }),
    readAttributes: async () => [],
    readPasswordKey: async () => null,
  };
  close(): void {
    this.isClosed = true;
    this.#calls.record('admin-closed');
  }
}

export class FakeIntake implements Intake {
  unackedCount = 0;
  isWaitingForLog = false;
  receivedEnd: BinlogPosition | null = null;
  /** Set by an errant write. */
  isShut = false;
  /** The transactions that no ack has covered. */
  unacked: readonly Gtid[] = [];
  lost: (reason: string) => void = () => undefined;
  errant: (gtid: Gtid) => void = () => undefined;
  reused: (gtid: Gtid) => void = () => undefined;
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  attach(): Promise<void> {
    return this.#calls.make('attach');
  }
  beginProposing(inTerm: number): boolean {
    if (this.isShut) return false;
    this.#calls.record(`propose-in-${inTerm}`);
    return true;
  }
  stopAcks(): void {
    this.#calls.record('stop-acks');
  }
  passedWithoutAck(executed: GtidSet): Gtid | null {
    return this.unacked.find((gtid) => executed.has(gtid)) ?? null;
  }
  onLost(listener: (reason: string) => void): void {
    this.lost = listener;
  }
  onErrant(listener: (gtid: Gtid) => void): void {
    this.errant = listener;
  }
  onReused(listener: (gtid: Gtid) => void): void {
    this.reused = listener;
  }
  close(): void {
    this.#calls.record('intake-closed');
  }
}

class FakeServer implements MySqlServer {
  state = 'stopped' as const;
  pid: number | null = null;
  socketPath = '';
  port = 1;
  adminPort = 2;
  dataDirectory = '';
  mark: RebuildMark | null = null;
  disk: string | null = null;
  free: number = 1024 * 1024 * 1024;
  spaceFault: string | null = null;
  rebuildTarget: string | null = null;
  isComplete = false;
  isWatched = false;
  crash: () => void = () => undefined;
  exit: (exit: MySqlExit) => void = () => undefined;
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  prepare(): Promise<void> {
    return this.#calls.make('prepare');
  }
  start(): Promise<void> {
    this.pid = 1;
    return this.#calls.make('start');
  }
  kill(): Promise<void> {
    this.pid = null;
    return this.#calls.make('kill');
  }
  stop(): Promise<void> {
    return this.#calls.make('graceful-stop');
  }
  async markForRebuild(mark: RebuildMark): Promise<void> {
    await this.#calls.make('mark-for-rebuild');
    this.mark = mark;
  }
  removeRebuildMark(): Promise<void> {
    return Promise.reject(new Error('the simulation covers this'));
  }

  rebuildMark(): Promise<RebuildMark | null> {
    return Promise.resolve(this.mark);
  }
  diskFault(): Promise<ServerDiskFault | null> {
    return Promise.resolve(this.disk === null ? null : { kind: 'failing', text: this.disk });
  }
  freeBytes(): Promise<number> {
    return Promise.resolve(this.free);
  }
  rebuildFault(): Promise<string | null> {
    return Promise.resolve(this.spaceFault);
  }
  recordReplay(gtids: string): Promise<void> {
    this.rebuildTarget = gtids;
    return Promise.resolve();
  }
  replay(): Promise<{ readonly gtids: string; readonly isComplete: boolean } | null> {
    const { rebuildTarget, isComplete } = this;
    return Promise.resolve(rebuildTarget === null ? null : { gtids: rebuildTarget, isComplete });
  }
  markComplete(): Promise<void> {
    this.isComplete = true;
    return Promise.resolve();
  }
  async rebuild(): Promise<void> {
    await this.#calls.make('rebuild');
    this.isComplete = false;
    this.mark = null;
  }
  watchForCrash(isOn: boolean): void {
    this.isWatched = isOn;
  }
  onCrash(listener: () => void): () => void {
    this.crash = listener;
    return () => undefined;
  }
  onExit(listener: (exit: MySqlExit) => void): () => void {
    this.exit = listener;
    return () => undefined;
  }
}

class FakeLedger implements Ledger {
  readonly lastTransaction = null;
  committed: GtidSet = new GtidSet();
  purged: GtidSet = new GtidSet();
  ledgerIndex: LogIndex = logIndex(0);
  logHash = '';
  indexOfApplied: Ledger['indexOfApplied'] = () => Promise.resolve(logIndex(0));
  missing: MissingTransaction | null = null;
  gaps: Gaps = { unrecorded: new GtidSet(), unexplained: null };
  /** The `writer` argument of each search for gaps. */
  readonly writers: (string | null)[] = [];

  hasTransaction(gtid: Gtid): boolean {
    return this.committed.has(gtid);
  }
  caughtUpTo(): Promise<void> {
    return Promise.resolve();
  }
  missingIn(): Promise<MissingTransaction | null> {
    return Promise.resolve(this.missing);
  }
  gapsIn(_executed: GtidSet, writer: string | null): Promise<Gaps> {
    this.writers.push(writer);
    return Promise.resolve(this.gaps);
  }
  errantOf(executed: GtidSet): GtidSet {
    return executed.subtract(this.committed);
  }
}

class FakeGate implements ClientGate {
  isOpen = false;
  permittedUntilMs = 0;
  blockedBy: string | null = null;
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  openGate(inTerm: number): void {
    this.isOpen = true;
    this.#calls.record(`open-gate-${inTerm}`);
  }
  renewPermissions(untilMs: number): void {
    this.permittedUntilMs = untilMs;
  }
  closeGate(): void {
    this.isOpen = false;
    this.#calls.record('close-gate');
  }
  endLocalReadOnlySessions(): Promise<void> {
    return this.#calls.make('end-read-only');
  }
  endReaders(connectionIds: readonly number[]): void {
    this.#calls.record(`end-readers-${connectionIds.join('-')}`);
  }
  async holdStatements(): ReturnType<ClientGate['holdStatements']> {
    await this.#calls.make('hold');
    if (this.blockedBy === null) return { kind: 'quiet' };
    const session = { id: 1, user: this.blockedBy, peer: 'there', inTransactionMs: 5 };
    return { kind: 'blocked', sessions: [session] };
  }
  releaseStatements(outcome: string): void {
    this.#calls.record(`release-${outcome}`);
  }
}

class FakeRaft extends ArrayRaft {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    super([], { isTailDecided: false });
    this.#calls = calls;
  }

  override abdicate(): void {
    this.#calls.record('abdicate');
  }
  override setElectable(isElectable = true): void {
    this.#calls.record(isElectable ? 'electable' : 'not-electable');
  }
  override transferLeadership(): Promise<void> {
    return this.#calls.make('transfer');
  }
}

/** All parts of a bridge, and the world around it. */
export class FakeWorld {
  readonly calls: Calls = new Calls();
  readonly clock: FakeClock = new FakeClock();
  readonly raft: ArrayRaft = new FakeRaft(this.calls);
  readonly server: FakeServer = new FakeServer(this.calls);
  readonly ledger: FakeLedger = new FakeLedger();
  readonly gate: FakeGate = new FakeGate(this.calls);
  newestStatement = 0;
  admin: FakeAdmin = new FakeAdmin(this.calls);
  intake: FakeIntake = new FakeIntake(this.calls);
  others: readonly RepairPeer[] = [];

  get parts(): BridgeParts {
    const { raft, server, ledger, gate, clock } = this;
    return {
      raft,
      server,
      ledger,
      backlog: { costs: new LogCosts(0), readBackTo: () => Promise.resolve() },
      gate,
      clock,
      logger: silentLogger,
      newestStatement: () => this.newestStatement,
      compareAll: () => this.calls.make('compare-all'),
      connectAdmin: async () => {
        const { executed } = this.admin;
        this.admin = new FakeAdmin(this.calls);
        this.admin.executed = executed;
        await this.calls.make('connect');
        return this.admin;
      },
      createIntake: () => {
        this.intake = new FakeIntake(this.calls);
        return this.intake;
      },
      otherServers: () => Promise.resolve(this.others),
      cutBinlog: async () => {
        await this.calls.make('cut');
        return [];
      },
    };
  }

  follow(inTerm: number): void {
    this.raft.change({
      role: 'follower',
      term: term(inTerm),
      isTailDecided: true,
      leaderReadyIndex: null,
    });
  }

  lead(inTerm: number): void {
    this.raft.change({
      role: 'leader',
      term: term(inTerm),
      isTailDecided: true,
      leaderReadyIndex: logIndex(1),
    });
  }
}

export const fakeOptions: BridgeOptions = {
  source: { host: '127.0.0.1', port: 1, user: 'binlog', password: '' },
  appAccount: null,
  probeTimeoutMs: 3000,
  diskTimeoutMs: 5000,
  readerHoldMs: 30_000,
  transferDeadlineMs: 5000,
};

/** Lets every promise that can settle do so; no time passes. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 100; turn += 1) await Promise.resolve();
}
