import type { Logger } from '../base/logger.ts';
import type { Verification } from '../mysql-bridge/consistency/verify/verification.ts';
import type { TransactionLedger } from '../mysql-bridge/replication/ledger/transaction-ledger.ts';
import type { Bridge } from '../mysql-bridge/replication/role/bridge.ts';
import type { MySqlInstallation } from '../mysql-bridge/server/mysql-server.ts';
import type { RetireOptions } from './admin/retire-route.ts';
import type { AuditLog } from './audit/audit-log.ts';
import type { BootstrapGateOptions } from './cluster/declared/bootstrap-gate.ts';
import type { EventTimeline } from './cluster/timeline/timeline.ts';
import type { NodeConfig } from './config/config-schema.ts';
import type { World } from './world.ts';

/** The options for starting a node or a witness. */
export interface NodeOptions extends RetireOptions {
  readonly config: NodeConfig;
  /** The path of `node.yaml`, shown in the status; null if there is no file. */
  readonly configFile: string | null;
  readonly world: World;
  readonly logger: Logger;
  /** Finds the mysqld program, and downloads it if there is none. */
  readonly locateServer: () => Promise<MySqlInstallation>;
  /** The node cannot continue. The caller must close it and exit. */
  readonly onFatal: (error: unknown) => void;
  /** Reports the slow steps of a start, in words for an operator. */
  readonly onProgress: (text: string) => void;
  /** Asks for a restart with `node.yaml` as it is now. Resolves with the refusal, or null. */
  readonly onRestart?: () => Promise<string | null>;
  readonly onRestore?: BootstrapGateOptions['onRestore'];
  /** The event history, which outlives this start of the node. The simulation has none. */
  readonly timeline?: EventTimeline;
  /** The audit log, which also outlives this start. Absent if it is off. */
  readonly audit?: AuditLog | undefined;
  readonly observer?: NodeObserver;
}

/** Lets the simulation look inside a node. */
export interface NodeObserver {
  /** All parts exist. Only the log and the ledger are open. */
  built(parts: {
    readonly bridge: Bridge;
    readonly ledger: TransactionLedger;
    readonly verification: Verification;
  }): void;
  /** The term in which responses may now leave the node; null if none may. */
  gateChanged(term: number | null): void;
}
