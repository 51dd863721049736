import { BinlogFiles } from './binlog-files.ts';
import { Engine } from './engine.ts';
import type { SimSqlError } from './fibers.ts';
import type { ByteRange } from './inputs.ts';

/**
 * The data directory of a simulated server, which survives restarts. The node reads `binlog`, and
 * cuts it while the server is stopped.
 */
export class SimMysqlDisk {
  /** `auto.cnf`. */
  readonly serverUuid: string;
  readonly binlog: BinlogFiles;
  readonly engine: Engine;
  /**
   * CHANGE REPLICATION SOURCE has run. The relay log is lost at a restart (`relay_log_recovery`).
   */
  hasSource = false;
  /** If set, every transaction that is applied here fails with this error. */
  applierFault: SimSqlError | null = null;
  /** The applier refuses to create these tables. */
  refusedTables: ReadonlySet<string> = new Set();
  /** Xids are never reused within one data directory. */
  nextXid = 1;

  constructor(
    serverUuid: string,
    binlog: BinlogFiles = new BinlogFiles(),
    engine: Engine = new Engine(),
  ) {
    this.serverUuid = serverUuid;
    this.binlog = binlog;
    this.engine = engine;
  }

  /** Copies the directory of a server that was shut down gracefully. */
  copy(): SimMysqlDisk {
    const copy = new SimMysqlDisk(this.serverUuid, this.binlog.copy(), this.engine.copy());
    copy.hasSource = this.hasSource;
    copy.nextXid = this.nextXid;
    return copy;
  }

  /**
   * Cuts a binlog file of a stopped server, as the node process does after a crash. It is synced,
   * so no power cut brings it back.
   */
  truncateBinlog(fileName: string, length: number): void {
    const file = this.binlog.all.find(({ name }) => name === fileName);
    file?.truncate(length);
    if (file !== undefined) file.syncedLength = file.length;
  }

  /** The process is gone: see the input `kill`. */
  loseProcess(redoRecordsKept: number): void {
    this.engine.loseBuffer(Math.max(0, redoRecordsKept));
  }

  /** The machine dies: see the input `power-cut`. */
  losePower(kept: {
    readonly binlogBytes: number;
    readonly redoRecords: number;
    readonly binlogZeros?: ByteRange | undefined;
  }): void {
    const { newest } = this.binlog;
    if (newest !== null) {
      const unsynced = newest.length - newest.syncedLength;
      newest.truncate(newest.syncedLength + Math.min(unsynced, Math.max(0, kept.binlogBytes)));
      const from = newest.syncedLength + (kept.binlogZeros?.from ?? unsynced);
      if (from < newest.length) newest.blank(from, from + (kept.binlogZeros?.bytes ?? 0));
      newest.syncedLength = newest.length;
    }
    this.engine.losePower(Math.max(0, kept.redoRecords));
  }
}
