import { assert, assertNever } from '../../../base/assert.ts';
import type { Random } from '../../../base/random.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { PacketPiece } from '../../../mysql-bridge/formats/protocol/packet-piece.ts';
import type { SnapshotOrigin } from '../../../mysql-bridge/server/copy/install-snapshot.ts';
import { happens } from '../kernel/random-streams.ts';
import type { SimHost } from '../kernel/sim-host.ts';
import type { Processes, SimProcess } from '../kernel/sim-process.ts';
import type { Simulation } from '../kernel/simulation.ts';
import type { SimMysqlEffect, SimWork } from '../mysql/effects.ts';
import type { Engine } from '../mysql/engine.ts';
import type { SimSqlError } from '../mysql/fibers.ts';
import type { SimMysqlInput } from '../mysql/inputs.ts';
import { SimMysqlDisk } from '../mysql/sim-mysql-disk.ts';
import { SimMysqld } from '../mysql/sim-mysqld.ts';
import type { SimAnswer, SimStatement } from '../mysql/statements.ts';
import { type DataFlaws, flawsAfter, noFlaws } from './data-flaws.ts';
import { MarkFile } from './mark-file.ts';
import type { Ailments, OwnExit } from './server-ailments.ts';
import type { PlannedReview } from './sim-review.ts';

/** The callbacks of one connection to a server. */
export interface ServerSessionEvents {
  /** Whether the connection came through the client port. */
  readonly isClient?: boolean;
  /** Receives the connection id. The call may come before `openSession` returns. */
  connected(session: number): void;
  answer(answer: SimAnswer): void;
  closed(reason: string): void;
  events?(pieces: readonly PacketPiece[]): void;
  dumpRefused?(number: number, message: string): void;
}

/** A data directory as a whole. */
export interface DataCopy {
  readonly disk: SimMysqlDisk;
  /** The directory has the file that records a completed rebuild. */
  readonly isReplayComplete: boolean;
  readonly origin: SnapshotOrigin | null;
}

/** The result of CLONE. It has no binlog and no server identity, but inherits flawed data. */
export interface ServerClone {
  readonly engine: Engine;
  readonly applierFault: SimSqlError | null;
  readonly flaws: DataFlaws;
}

/** How the receiver of a server reaches its source. */
export interface SourceLink {
  connect(request: {
    readonly connection: number;
    readonly exclude: GtidSet;
    readonly process: SimProcess;
    readonly step: (input: SimMysqlInput) => void;
  }): void;
  close(connection: number): void;
}

/** Reports a server's events to checkers as they happen. */
export interface ServerObserver {
  /** The engine made a transaction visible. */
  committed(
    host: MysqldHost,
    effect: Extract<SimMysqlEffect, { readonly kind: 'committed' }>,
  ): void;
  started(host: MysqldHost): void;
  /** Its applier met what it cannot apply. */
  applierFailed(host: MysqldHost, error: string): void;
}

/** Microseconds that work takes, `[least, most)`. */
export type WorkCosts = Readonly<Record<SimWork, readonly [number, number]>>;

export const usualCosts: WorkCosts = {
  recover: [150_000, 700_000],
  execute: [40, 150],
  'binlog-flush': [20, 80],
  'binlog-sync': [80, 400],
  'engine-commit': [20, 100],
  apply: [50, 250],
  'statement-second': [900_000, 1_100_000],
  'shut-down': [50_000, 600_000],
};

export interface MysqldHostOptions {
  readonly simulation: Simulation;
  readonly processes: Processes;
  readonly host: SimHost;
  readonly serverId: number;
  readonly binlogBytesMax: number;
  readonly applierWorkers: number;
  readonly refusedTables: ReadonlySet<string>;
  readonly source: SourceLink;
  readonly observer: ServerObserver;
}

/**
 * A deadlock that nobody sees, such as over two servers, ends by itself while the clients of a run
 * still wait.
 */
const lockWaitTimeoutMs = 2_000;
const redoFlushUs = 1_000_000;

/** `auto.cnf` of a new data directory. */
function drawUuid(random: Random): string {
  const word = (): string => random.below(0, 0x1_0000).toString(16).padStart(4, '0');
  return `${word()}${word()}-${word()}-${word()}-${word()}-${word()}${word()}${word()}`;
}

/**
 * A machine's mysqld: its data directory, which outlives every process, and the process while there
 * is one. The server itself is the pure machine of `../mysql`; here is what surrounds it: how long
 * its work takes, who is connected, and how it dies.
 */
export class MysqldHost {
  readonly name: string;
  readonly host: SimHost;
  readonly #options: MysqldHostOptions;
  readonly #random: Random;
  readonly #sessions = new Map<number, ServerSessionEvents>();
  readonly #exitListeners = new Set<(how: string) => void>();
  readonly #startListeners = new Set<(process: SimProcess) => void>();
  #program: SimMysqld | null = null;
  #mark: MarkFile;
  #process: SimProcess | null = null;
  #isReady = false;
  #sessionsEver = 0;
  #isEndedByAdmin = false;
  /** How much slower than usual the disk is now. */
  diskFactor = 1;
  /** The extra time that an applier needs for each transaction. */
  applyDelayUs = 0;
  /** A transaction that an applier begins before this time ends no earlier. */
  applierHangsUntilUs = 0;
  #diskHangsUntilUs = 0;
  #commitsHangUntilUs = 0;
  /** The node's probe finds the disk full until then. The server's own writes still fit. */
  diskFullUntilUs = 0;
  /** An applier error that the machine causes, whatever the data is; otherwise null. */
  #lack: SimSqlError | null = null;
  /** The data of a server that takes writes is right by definition, and so are its copies. */
  #faultOfPrimary: SimSqlError | null = null;
  /** The log from which the server was rebuilt. It is stored beside the data directory. */
  replayed: string | null = null;
  /** Whether the server has applied all of that log. It is stored in the data directory. */
  isReplayComplete = false;
  /** The snapshot that the server began from. It is stored in the data directory. */
  origin: SnapshotOrigin | null = null;
  flaws: DataFlaws = noFlaws;
  readonly ailments: Ailments = { files: null, host: null };
  /** Set if the last process has ended by itself. */
  ownExit: OwnExit | null = null;
  rowRepairs = 0;
  nextReview: PlannedReview | null = null;

  constructor(options: MysqldHostOptions) {
    this.#options = options;
    this.host = options.host;
    this.name = `${options.host.name}/mysqld`;
    this.#random = options.simulation.random(`mysqld ${options.host.name}`);
    this.#mark = this.#newMark();
  }

  /** The rebuild mark of the current data directory. */
  get mark(): MarkFile {
    return this.#mark;
  }

  /** Null without a data directory. */
  get program(): SimMysqld | null {
    return this.#program;
  }

  /** Delays all new writes of the server until then. Pending writes are not affected. */
  hangDiskUntil(untilUs: number): void {
    this.#diskHangsUntilUs = untilUs;
  }

  /** This process writes no binlog until then, as after a disk that was full for a moment. */
  hangCommitsUntil(untilUs: number): void {
    this.#commitsHangUntilUs = untilUs;
  }

  /** For how long a write that begins now would hang. */
  get diskHangsForUs(): number {
    return Math.max(0, this.#diskHangsUntilUs - this.#options.simulation.nowUs);
  }

  get process(): SimProcess | null {
    return this.#process;
  }

  get isReady(): boolean {
    return this.#isReady && this.#process !== null;
  }

  /** Runs `mysqld --initialize`, and discards the previous data directory. */
  initialise(): void {
    const { serverId, binlogBytesMax, applierWorkers } = this.#options;
    const serverUuid = drawUuid(this.#random);
    this.#program = new SimMysqld({
      serverUuid,
      serverId,
      binlogBytesMax,
      applierWorkers,
      lockWaitTimeoutMs,
    });
    this.#program.disk.applierFault = this.#lack;
    this.flaws = noFlaws;
    this.ailments.files = null;
    this.isReplayComplete = false;
    this.#mark = this.#newMark();
  }

  /** Stops replication until the `machine` is repaired, or until the `data` is rebuilt. */
  breakApplier(error: SimSqlError, where: 'machine' | 'data'): void {
    if (where === 'machine') this.#lack = error;
    if (this.#program !== null) this.#program.disk.applierFault = error;
  }

  /** Repairs an applier fault of the machine. */
  repairApplier(): void {
    const disk = this.#program?.disk;
    if (disk !== undefined && disk.applierFault === this.#lack) disk.applierFault = null;
    this.#lack = null;
  }

  get canApply(): boolean {
    return this.#program !== null && this.#program.disk.applierFault === null;
  }

  /** The data directory is lost (HAZARDS N10). */
  wipe(): void {
    this.#process?.kill('its data folder is gone');
    this.#program = null;
    this.origin = null;
    this.#mark = this.#newMark();
  }

  /** Copies the data directory of a stopped server; null if no consistent copy is possible. */
  copy(): DataCopy | null {
    const isWhole = this.#process === null && this.#mark.text === null;
    const disk = this.#program?.disk;
    if (!isWhole || disk?.engine.preparedXids.length !== 0) return null;
    return { disk: disk.copy(), isReplayComplete: this.isReplayComplete, origin: this.origin };
  }

  /** An old copy takes the place of the data directory, while no server runs. */
  putBack({ disk, isReplayComplete, origin }: DataCopy): void {
    this.initialise();
    this.#program?.putBack(disk);
    this.isReplayComplete = isReplayComplete;
    this.origin = origin;
  }

  clone(): ServerClone {
    assert(this.#program !== null, 'a server that runs has data');
    const { engine, applierFault } = this.#program.disk;
    return {
      engine: engine.clone(),
      flaws: this.flaws,
      applierFault: [this.#lack, this.#faultOfPrimary].includes(applierFault) ? null : applierFault,
    };
  }

  /** A new data directory from a snapshot. */
  beginFrom({ engine, applierFault, flaws }: ServerClone, origin: SnapshotOrigin): void {
    this.initialise();
    assert(this.#program !== null, 'it was initialised');
    this.#program.putBack(new SimMysqlDisk(this.#program.disk.serverUuid, undefined, engine));
    this.#program.disk.applierFault = applierFault ?? this.#lack;
    this.flaws = flaws;
    this.origin = origin;
  }

  /** Starts mysqld. The `onReady` listeners are called when it accepts connections. */
  execute(): SimProcess {
    const { processes, host, simulation } = this.#options;
    const process = processes.start(host, 'mysqld');
    this.#process = process;
    this.#isReady = false;
    this.#isEndedByAdmin = false;
    this.ownExit = null;
    this.#commitsHangUntilUs = 0;
    process.onDeath(() => this.#died(process));
    if (this.#program !== null) this.#program.disk.refusedTables = this.#options.refusedTables;
    this.#step({ kind: 'start' });
    const flush = (): void => {
      if (process.isDead) return;
      process.enter(() => this.#step({ kind: 'flush-redo' }));
      simulation.after(redoFlushUs, flush);
    };
    simulation.after(redoFlushUs, flush);
    return process;
  }

  /** Whether an administrator, and not the node, has asked the process to stop. */
  get isEndedByAdmin(): boolean {
    return this.#isEndedByAdmin;
  }

  /** Sends SIGTERM as an administrator, bypassing the node. */
  endByAdmin(): void {
    this.#isEndedByAdmin = true;
    this.shutDown();
  }

  /** The process crashes, or gives up its start. */
  fail(exit: OwnExit): void {
    if (this.#process === null) return;
    this.ownExit = exit;
    this.#process.kill(exit.lastErrors.join());
  }

  /** SIGTERM. */
  shutDown(): void {
    this.#process?.enter(() => this.#step({ kind: 'shutdown' }));
  }

  /** The machine loses power: of what was not synced, some is gone. */
  powerCut(): void {
    this.#mark.powerCut();
    const program = this.#program;
    if (program === null) return;
    const { newest } = program.disk.binlog;
    const binlogBytes = newest === null ? 0 : newest.length - newest.syncedLength;
    const redoRecords = program.disk.engine.unsyncedRecords;
    const upTo = (most: number): number => this.#random.below(0, most + 1);
    const input: SimMysqlInput = {
      kind: 'power-cut',
      // The binlog is often whole, or it would hardly ever be longer than the engine.
      binlogBytesKept: happens(this.#random, 400) ? binlogBytes : upTo(binlogBytes),
      redoRecordsKept: upTo(redoRecords),
      ...(happens(this.#random, 300) && {
        binlogZeros: { from: upTo(binlogBytes), bytes: upTo(binlogBytes) },
      }),
    };
    // Before the process dies, or its death would count as a SIGKILL that loses nothing.
    program.step(input);
    this.#process?.kill('power cut');
  }

  onExit(listener: (how: string) => void): () => void {
    this.#exitListeners.add(listener);
    return () => this.#exitListeners.delete(listener);
  }

  /** Called when the server accepts connections, in its process. */
  onReady(listener: (process: SimProcess) => void): void {
    this.#startListeners.add(listener);
  }

  #newMark(): MarkFile {
    const { simulation, host } = this.#options;
    return new MarkFile(simulation.random(`power and mark ${host.name}`));
  }

  // Connections.

  /** A new connection; its number is the connection id of the server. */
  openSession(events: ServerSessionEvents): number {
    this.#sessionsEver += 1;
    const session = this.#sessionsEver;
    this.#sessions.set(session, events);
    // Accounts of applications have no administrative rights; all others here do.
    this.#step({ kind: 'connect', session, isAdmin: events.isClient !== true });
    return session;
  }

  /** A session of an application, for somebody who kills sessions; null when there is none. */
  pickClientSession(random: Random): number | null {
    const clients = [...this.#sessions].filter(([, events]) => events.isClient === true);
    const position = clients.length === 0 ? 0 : random.below(0, clients.length);
    return clients[position]?.[0] ?? null;
  }

  closeSession(session: number): void {
    if (!this.#sessions.delete(session)) return;
    this.#step({ kind: 'disconnect', session });
  }

  ask(session: number, statement: SimStatement): void {
    this.#step({ kind: 'statement', session, statement });
  }

  input(input: SimMysqlInput): void {
    this.#step(input);
  }

  #step(input: SimMysqlInput): void {
    if (this.#process === null || this.#program === null) return;
    for (const effect of this.#program.step(input)) this.#carryOut(effect);
  }

  #carryOut(effect: SimMysqlEffect): void {
    const process = this.#process;
    if (process === null) return;
    switch (effect.kind) {
      case 'work':
        this.#later(process, this.#costUs(effect.work, effect.bytes), effect.id);
        return;
      case 'timer':
        this.#later(process, this.host.durationUs(effect.ms * 1000), effect.id);
        return;
      case 'started':
        this.#isReady = true;
        process.log('ready');
        this.#options.observer.started(this);
        for (const listener of this.#startListeners) listener(process);
        return;
      case 'exited':
        process.kill(`exit: ${effect.why}`);
        return;
      case 'connected':
        this.#sessions.get(effect.session)?.connected(effect.session);
        return;
      case 'answer':
        this.#sessions.get(effect.session)?.answer(effect.answer);
        return;
      case 'closed':
        this.#closed(effect.session, effect.reason);
        return;
      case 'events':
        this.#sessions.get(effect.session)?.events?.(effect.pieces);
        return;
      case 'dump-refused':
        this.#sessions.get(effect.session)?.dumpRefused?.(effect.number, effect.message);
        this.#sessions.delete(effect.session);
        return;
      case 'source-connect':
        this.#options.source.connect({
          connection: effect.connection,
          exclude: effect.exclude,
          process,
          step: (input) => this.#step(input),
        });
        return;
      case 'source-close':
        this.#options.source.close(effect.connection);
        return;
      case 'committed':
        this.flaws = flawsAfter(this.flaws, effect);
        if (effect.by === 'session')
          this.#faultOfPrimary = this.#program?.disk.applierFault ?? null;
        this.#options.observer.committed(this, effect);
        return;
      case 'applier-failed':
        this.#options.observer.applierFailed(this, effect.error);
        return;
      default:
        assertNever(effect);
    }
  }

  #later(process: SimProcess, delayUs: number, id: number): void {
    this.#options.simulation.after(delayUs, () =>
      process.enter(() => {
        if (process === this.#process) this.#step({ kind: 'done', id });
      }),
    );
  }

  #costUs(work: SimWork, bytes: number): number {
    const [least, most] = usualCosts[work];
    const isDisk = work === 'binlog-flush' || work === 'binlog-sync' || work === 'recover';
    const factor = isDisk ? this.diskFactor : 1;
    const usualUs = (this.#random.below(least, most) + bytes / 200) * factor;
    const hangUs = this.applierHangsUntilUs - this.#options.simulation.nowUs;
    if (work === 'apply') return usualUs + Math.max(this.applyDelayUs, hangUs);
    const sleepUs = this.#commitsHangUntilUs - this.#options.simulation.nowUs;
    if (work === 'binlog-flush' && sleepUs > 0) return usualUs + sleepUs;
    return isDisk ? usualUs + this.diskHangsForUs : usualUs;
  }

  #closed(session: number, reason: string): void {
    const events = this.#sessions.get(session);
    this.#sessions.delete(session);
    events?.closed(reason);
  }

  #died(process: SimProcess): void {
    if (process !== this.#process) return;
    // Everything that is connected learns of it through its own socket.
    this.#sessions.clear();
    // InnoDB's log writer runs on its own: what committed last may or may not have left the
    // process.
    if (happens(this.#random, 500)) this.#program?.step({ kind: 'flush-redo' });
    this.#program?.step({ kind: 'kill' });
    this.#process = null;
    this.#isReady = false;
    for (const listener of [...this.#exitListeners]) listener('SIGKILL');
  }
}
