import { codeOf, messageOf } from '../../../base/errors.ts';
import type { Verification } from '../../../mysql-bridge/consistency/verify/verification.ts';
import type { Bridge, TransferOutcome } from '../../../mysql-bridge/replication/role/bridge.ts';
import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import type { MySqlInstallation } from '../../../mysql-bridge/server/mysql-server.ts';
import { awaitSafeDiscard } from '../../../node/cluster/declared/discard.ts';
import {
  type MemberConfig,
  type NodeConfig,
  nodeSchema,
} from '../../../node/config/config-schema.ts';
import { startDegradedMode } from '../../../node/degraded-mode.ts';
import { Lifetime } from '../../../node/lifetime.ts';
import { startNode } from '../../../node/node.ts';
import type { NodeOptions } from '../../../node/node-options.ts';
import { startWitness } from '../../../node/witness.ts';
import type { World } from '../../../node/world.ts';
import { isWithoutState } from '../../../raft/core/membership.ts';
import { defaultRaftTimings, type RaftNode } from '../../../raft/index.ts';
import { simLogger } from '../kernel/sim-logger.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import { simulatedVersion } from './admin-sql.ts';
import type { CommittedLog } from './committed-log.ts';
import { portNumbers } from './sim-workers.ts';
import { type NodeSettings, type SimWorldOptions, simWorld } from './sim-world.ts';
import type { StatusPort } from './status-port.ts';

/** Lines that a reader of a short trace wants. */
const importantEvents: ReadonlySet<string> = new Set([
  'role',
  'role-changed',
  'gate-opened',
  'gate-closed',
  'binlog-cut',
  'abdicating',
  'stalled',
  'log-compacted',
  'rebuild-waits',
  'reseed-wanted',
  'replay-forbidden',
  'statements-verified',
]);

function isImportant(event: string): boolean {
  return (
    importantEvents.has(event) || /member|bootstrap|suspended|snapshot|clone|deleted/.test(event)
  );
}

export interface SimNodeOptions extends Omit<SimWorldOptions, 'onRaft' | 'onAdminPort'> {
  /** The addresses of all nodes. The list grows. */
  readonly addresses: readonly MemberConfig[];
  readonly log: Pick<CommittedLog, 'watch'>;
  /** Its log is open, and nothing has happened yet. */
  readonly onRaft: (node: SimNode, raft: RaftNode) => void;
  readonly onRole: (node: SimNode, state: RoleState) => void;
  /** Its gate was opened. */
  readonly onGate: (node: SimNode) => void;
}

/** Checks why a node exits. A failed disk or a wrong `node.yaml` is valid; all else is a bug. */
export function checkExit(process: SimProcess, error: unknown, isFileWrong: boolean): void {
  if (process.isDead) return;
  const code = codeOf(error);
  if (isFileWrong && code === 'CONFIG_INVALID') {
    process.kill('refuses the members of its file');
    return;
  }
  if (code?.startsWith('LOG_STORE_') !== true) {
    const rule = error instanceof Error ? error.name : 'exception';
    process.simulation.violated(rule, `${process.name} ends: ${messageOf(error)}`, error);
  }
  process.kill(`fatal ${code ?? ''} ${messageOf(error)}`);
}

/** One node process: the product's node or witness in a simulated `World`. */
export class SimNode {
  readonly id: string;
  readonly process: SimProcess;
  isClosing = false;
  /** A switchover that skips the verification of its target is under way. */
  isInsisting = false;
  readonly #options: SimNodeOptions;
  readonly #world: World;
  readonly #config: NodeConfig;
  #raft: RaftNode | null = null;
  #bridge: Bridge | null = null;
  #verification: Verification | null = null;
  #adminPort: StatusPort | null = null;
  #openTerm: number | null = null;
  #opened: Promise<() => Promise<void>> | null = null;

  constructor(options: SimNodeOptions) {
    const { process, addresses, settings, log } = options;
    this.#options = options;
    this.process = process;
    this.id = process.host.name;
    const founders = options.initialMembers.filter(isWithoutState);
    this.#config = {
      ...configOf(this.id, addresses, settings),
      membership: options.declaration === null ? 'manual' : 'declared',
      witnesses: [
        ...new Set([...founders.map(({ id }) => id), ...(options.isWitness ? [this.id] : [])]),
      ],
    };
    this.#world = simWorld({
      ...options,
      onAdminPort: (port) => {
        this.#adminPort = port;
      },
      onRaft: (raft) => {
        this.#raft = raft;
        log.watch(raft, process);
        options.onRaft(this, raft);
      },
    });
  }

  /** Null until the log is open. */
  get raft(): RaftNode | null {
    return this.#raft;
  }

  get verification(): Verification | null {
    return this.#verification;
  }

  get bridge(): Bridge | null {
    return this.#bridge;
  }

  /** Null unless the port is open. */
  get adminPort(): StatusPort | null {
    return this.#adminPort?.isOpen ? this.#adminPort : null;
  }

  /** The term that the gate is open under. */
  get openTerm(): number | null {
    return this.#openTerm;
  }

  /** Rejects as `startNode` does; the process must end then. */
  async open(): Promise<void> {
    this.#opened = this.#openNode();
    await this.#opened;
  }

  /** A switchover as for a fault, which goes ahead whatever is verified. */
  async transfer(target: string | null): Promise<TransferOutcome> {
    const bridge = this.#bridge;
    if (bridge === null) return { outcome: 'refused', reason: 'the node is starting' };
    this.isInsisting ||= bridge.state.kind === 'primary';
    const end = await bridge.transfer(target);
    if (end.outcome !== 'refused') this.isInsisting = false;
    return end;
  }

  /** SIGTERM: once it is open it closes, and the process ends. */
  async close(): Promise<void> {
    this.isClosing = true;
    const close = await this.#opened;
    try {
      await close?.();
    } finally {
      this.process.kill('closed');
    }
  }

  async #openNode(): Promise<() => Promise<void>> {
    const { process, checkpoint, onRole, onGate } = this.#options;
    const options: NodeOptions = {
      config: this.#config,
      world: this.#world,
      logger: simLogger(process, isImportant),
      locateServer: () => Promise.resolve(installation),
      onFatal: (error) => checkExit(process, error, false),
      configFile: null,
      onProgress: () => undefined,
      observer: {
        built: ({ bridge, ledger, verification }) => {
          this.#verification = verification;
          this.#bridge = bridge;
          checkpoint.opened(ledger.ledgerIndex);
          bridge.onState((state) => onRole(this, state));
        },
        gateChanged: (term) => {
          this.#openTerm = term;
          if (term !== null) onGate(this);
        },
      },
    };
    const lifetime = new Lifetime(options.logger);
    try {
      await (this.#options.isWitness ? startWitness : startNode)(options, lifetime);
    } catch (thrown) {
      if (this.#options.declaration !== null && codeOf(thrown) === 'LOG_STORE_CORRUPT') {
        await lifetime.close({ skipHandover: true, isBroken: true });
        await this.#discardIfSafe(options);
      }
      throw thrown;
    }
    return () => lifetime.close({ skipHandover: false, isBroken: false });
  }

  /** As the product's process does it, with the simulated disks in place of a directory. */
  async #discardIfSafe(options: NodeOptions): Promise<void> {
    const problem = () => ({ code: 'log-damaged', text: 'its log is damaged' }) as const;
    const { peers } = await startDegradedMode(
      { ...options, problem },
      new Lifetime(options.logger),
    );
    const isSafe = await awaitSafeDiscard(peers, this.process.clock, new AbortController().signal);
    if (isSafe && this.process.act()) this.#options.declaration?.discardData();
  }
}

const installation: MySqlInstallation = {
  version: simulatedVersion,
  origin: 'option',
  mysqldCommand: ['mysqld'],
  mysqldOptions: [],
  mysqlCommand: null,
  mysqlbinlogCommand: null,
};

/** `node.yaml`, of a node that takes no part in comparisons and makes no accounts. */
function configOf(
  id: string,
  members: readonly MemberConfig[],
  settings: NodeSettings,
): NodeConfig {
  const { heartbeatTicks, electionTicksMin, electionTicksMax } = defaultRaftTimings;
  const { tickMs, readMode, workers, probeTimeoutMs, diskTimeoutMs, transferDeadlineMs } = settings;
  const own = members.filter((member) => member.id === id);
  const config = nodeSchema.parse({
    clusterId: 'simulated',
    members: own,
    timings: { tickMs, heartbeatTicks, electionTicksMin, electionTicksMax },
    reads: readMode,
    thrifty: settings.isThrifty,
    node: id,
    ...settings.placementOf(id),
    dataDirectory: 'node',
    listen: {
      host: id,
      readWritePort: portNumbers.readWrite,
      readOnlyPort: portNumbers.readOnly,
      binlogPort: portNumbers.unused,
    },
    mysql: {
      port: portNumbers.mysql,
      adminPort: portNumbers.unused,
      probeTimeoutMs,
      diskTimeoutMs,
      readerHoldMs: settings.readerHoldMs,
    },
    accounts: { clusterSecretFile: 'secret' },
    proxy: { workers, confirmOnce: settings.confirmOnce },
    transferDeadlineMs,
    flowControl: { limitSeconds: settings.flowLimitSeconds },
    check: { percent: 0 },
  });
  // The list grows with the cluster, beyond what a file may name.
  return { ...config, members };
}
