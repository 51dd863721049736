import type { CheckReporting } from '../../base/failing-checks.ts';
import type { Logger } from '../../base/logger.ts';
import type { RepairRecords } from '../../mysql-bridge/consistency/repair/repair-records.ts';
import { cutBinlog } from '../../mysql-bridge/replication/cut/binlog-cut.ts';
import {
  BinlogIntake,
  type BinlogIntakeOptions,
} from '../../mysql-bridge/replication/intake/binlog-intake.ts';
import { BinlogWriteBack } from '../../mysql-bridge/replication/intake/binlog-write-back.ts';
import type { IntakeReview } from '../../mysql-bridge/replication/intake/intake-review.ts';
import type { ReadableLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { LogWalk } from '../../mysql-bridge/replication/ledger/log-walk.ts';
import type { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import type { BridgeParts, ClientGate } from '../../mysql-bridge/replication/role/bridge-parts.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import type {
  InternalAccount,
  MySqlInstallation,
  MySqlServer,
} from '../../mysql-bridge/server/mysql-server.ts';
import { hasLowerCaseNames } from '../../mysql-bridge/server/options/option-names.ts';
import type { EventManagerParts } from '../../mysql-bridge/server-state/events/event-manager.ts';
import { restoreLimits } from '../../mysql-bridge/server-state/settings/limits-manager.ts';
import type { Raft } from '../../raft/raft-api.ts';
import { dataPath } from '../directory/layout.ts';
import type { World } from '../world.ts';

/** The binlog reader of the running mysqld. The binlog port sends its format description. */
export interface IntakeHolder {
  current: BinlogIntake | null;
  review?: IntakeReview | undefined;
}

export interface BridgeWiring extends CheckReporting {
  readonly raft: Raft & ReadableLog;
  readonly ledger: TransactionLedger;
  readonly backlog: BridgeParts['backlog'];
  readonly server: MySqlServer;
  readonly installation: MySqlInstallation;
  readonly account: InternalAccount;
  readonly gate: ClientGate;
  readonly world: Pick<
    World,
    | 'clock'
    | 'openSession'
    | 'openDump'
    | 'files'
    | 'sizes'
    | 'createEventManager'
    | 'createExaminer'
    | 'createReview'
  >;
  readonly logger: Logger;
  readonly intake: IntakeHolder;
  /** The optional observers of the binlog reader. */
  readonly listeners: Pick<
    BinlogIntakeOptions,
    'timings' | 'commitRounds' | 'flow' | 'onErrantWriter' | 'onTransaction' | 'onRejected'
  >;
  /** The user's `mysql.options`. */
  readonly extraOptions?: Readonly<Record<string, string>>;
  /** The node's data directory, and not MySQL's. */
  readonly dataDirectory: string;
  readonly otherServers: BridgeParts['otherServers'];
  readonly records?: RepairRecords | null;
  readonly newestStatement?: () => number;
  readonly onRefusal?: () => void;
  readonly rejectedEvents?: () => EventManagerParts['rejected'];
  readonly compareAll?: BridgeParts['compareAll'];
  readonly copies?: BridgeParts['copies'];
  readonly dumpServerId: number;
  readonly dumpUuid: string;
}

/** Builds the components that the bridge between Raft and MySQL works with. */
export function bridgeParts(wiring: BridgeWiring): BridgeParts {
  const { raft, ledger, server, account, world, logger, checks, intake } = wiring;
  const { clock, openSession, files, createEventManager } = world;
  const connect = (): SqlConnection =>
    new SqlConnection(
      { ...account, endpoint: { kind: 'port', port: server.adminPort } },
      clock,
      openSession,
    );
  const examiner = world.createExaminer?.({
    server,
    installation: wiring.installation,
    extraOptions: wiring.extraOptions ?? {},
    errorLogPath: dataPath(wiring.dataDirectory, 'mysqlErrorLog'),
    connect,
    clock,
  });
  return {
    raft,
    server,
    ledger,
    backlog: wiring.backlog,
    gate: wiring.gate,
    clock,
    logger,
    connectAdmin: () =>
      MySqlAdmin.connect({
        adminPort: server.adminPort,
        account,
        version: wiring.installation.version,
        extraOptions: wiring.extraOptions ?? {},
        ...('progress' in server && { progress: () => server.progress ?? null }),
        clock,
        openSession,
      }),
    createIntake: () => {
      intake.current = buildIntake(wiring, connect);
      return intake.current;
    },
    ...(createEventManager !== undefined && {
      createEventManager: () =>
        createEventManager({
          connect,
          log: raft,
          clock,
          logger,
          checks,
          rejected: wiring.rejectedEvents?.(),
        }),
    }),
    checks,
    otherServers: wiring.otherServers,
    ...(wiring.newestStatement && { newestStatement: wiring.newestStatement }),
    onRefusal: () => wiring.onRefusal?.(),
    ...(wiring.compareAll && { compareAll: wiring.compareAll }),
    ...(examiner && { examiner }),
    ...(wiring.records && { records: wiring.records }),
    ...(wiring.copies !== undefined && { copies: wiring.copies }),
    cutBinlog: async (isCommitted, options) => {
      const cut = await cutBinlog({
        dataDirectory: server.dataDirectory,
        baseName: 'binlog',
        isCommitted,
        ...options,
        logged: new LogWalk({ log: raft, ledger }),
        saveDirectory: files === undefined ? dataPath(wiring.dataDirectory, 'cutBinlogs') : null,
        ...(files !== undefined && { files: files.binlog }),
      });
      return cut.kind === 'cut' ? cut.gtids : [];
    },
  };
}

function buildIntake(wiring: BridgeWiring, connect: () => SqlConnection): BinlogIntake {
  const { raft, ledger, server, account, world, logger } = wiring;
  const { clock, openDump, files, sizes } = world;
  const ignoresCase = hasLowerCaseNames(wiring.extraOptions ?? {});
  wiring.intake.review = world.createReview?.({
    connect,
    ignoresCase,
    restoreLimits: (remedy, id) => restoreLimits({ connect, logger }, remedy, id),
    clock,
  });
  return new BinlogIntake({
    socketPath: server.socketPath,
    account,
    serverId: wiring.dumpServerId,
    replicaUuid: wiring.dumpUuid,
    raft,
    isLogged: (gtid) => ledger.hasTransaction(gtid),
    clock,
    logger,
    openDump,
    review: wiring.intake.review,
    ...(sizes !== undefined && { fragmentBytesMax: sizes.fragmentBytesMax }),
    ...(files === undefined && { writeBack: BinlogWriteBack.inDirectory(server.dataDirectory) }),
    ...wiring.listeners,
  });
}
