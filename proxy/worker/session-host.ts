import type { LogEvent } from '../../base/log-events.ts';
import type { ClientErrorCode } from '../core/client-error.ts';
import type { DrainStage } from '../core/drain-rule.ts';
import type { RememberedLogins } from '../core/login/remembered-logins.ts';
import type { MoveQueue } from '../core/move/move-queue.ts';
import type { SessionMachineOptions } from '../core/session-types.ts';
import type { SuspectStatements } from '../core/suspect-statements.ts';
import type { Confirming } from '../core/transaction-steps.ts';
import type { Survey } from '../holdings-service.ts';
import type { PortName, ProxyLimits } from '../options.ts';
import type { SharedGate } from '../shared-gate.ts';
import type { SharedMovedIds } from '../shared-moved-ids.ts';
import type { AbandonedStatements } from './abandoned-statements.ts';
import { accessOf, type Binding, isForwarding } from './binding.ts';
import type { IdleWatch } from './idle-watch.ts';
import type { LeavingReaders } from './leaving-readers.ts';
import type { RememberedLogin } from './login-memory.ts';
import { userOf } from './login-name.ts';
import type { MainRequests } from './main-requests.ts';
import type { ReadSampler } from './read-sampler.ts';
import type { RoundWaiter } from './round-queue.ts';
import type { Arrival, SessionClient } from './session-client.ts';
import type { SessionSocket, SessionWorld } from './session-socket.ts';
import type { WorkerAdmission } from './worker-admission.ts';
import type { WorkerAudit } from './worker-audit.ts';

/** The services that a worker provides to its sessions. */
export interface SessionHost {
  readonly gate: SharedGate;
  readonly world: SessionWorld;
  readonly main: MainRequests;
  readonly logins: RememberedLogins<RememberedLogin>;
  readonly abandoned: AbandonedStatements;
  readonly readers: LeavingReaders;
  readonly movedIds: SharedMovedIds;
  /** The sessions that leave the former primary after a switchover, and that enter the new one. */
  readonly departures: MoveQueue;
  readonly arrivals: MoveQueue;
  readonly idleWatch: IdleWatch;
  readonly limits: ProxyLimits;
  readonly usesLease: boolean;
  readonly reservedUsers: readonly string[];
  /** See `SessionMachineOptions`. */
  readonly administrator: string | undefined;
  readonly serverSettings: Readonly<Record<string, string>> | undefined;
  readonly confirming: (user: string) => Confirming;
  readonly suspects: SuspectStatements;
  readonly admission: WorkerAdmission;
  readonly reads: ReadSampler;
  /** Null unless the node keeps an audit log. */
  readonly audit: WorkerAudit | null;
  /** Reports that the server survived a statement that was suspected of crashing servers. */
  suspectEnded(digest: string): void;
  /** Reports that the local server's connection ended while this statement ran. */
  statementCut(digest: string, connectionId: number | null): void;
  /** Monotonic milliseconds, as of the latest sweep: good enough for time-outs. */
  readonly nowMs: number;
  /** The local primary runs so many other commands that one of them will soon request a round. */
  readonly isCrowded: boolean;
  /** Counts a command that the local primary has begun (1) or finished (-1). */
  countTurn(change: 1 | -1): void;
  bind(port: PortName): Binding | null;
  /** Connects to the server that the binding names, for this client. */
  connect(binding: Binding, client: SessionClient): SessionSocket;
  /**
   * The error for a session that should not wait for a server at this port; null if it may wait.
   */
  refusalOf(port: PortName): ClientErrorCode | null;
  /** The server of a session of the read-only port has greeted. */
  replicaGreeted(binding: Binding): void;
  /** The replica has not greeted. Returns whether the session may try another one now. */
  replicaFailed(binding: Binding): boolean;
  isStillWanted(binding: Binding, port: PortName, isNew?: boolean): boolean;
  /** Why no node accepts writes; null if that is not known. */
  readonly noLeaderReason: string | null;
  drainStageOf(port: PortName): DrainStage;
  /** The round that a command which has arrived now needs. */
  requestRound(): bigint;
  /** Calls `confirmed` on the session once that round is confirmed. */
  awaitRound(session: RoundWaiter, round: bigint): void;
  /**
   * Reports that a client of the local primary has its whole response. Returns whether the command
   * committed anything.
   */
  answered(connectionId: number): boolean;
  /** Null for an account that `node.yaml` does not name. */
  passwordOf(user: string): string | null;
  /** All sessions on the local primary are idle and held, and leadership is about to move. */
  readonly isHandingOver: boolean;
  /** The survey is read once for each switchover. It is null if the server does not answer. */
  survey(): Promise<Survey | null>;
  /** Reports that a command or a session has ended. */
  settled(): void;
  log(event: LogEvent<'warn'>, fields: Readonly<Record<string, unknown>>): void;
}

/** The options of a session's machine that follow from its arrival and its server. */
export function machineSettings(
  { hasCapacityFor, port }: Arrival,
  host: SessionHost,
  server: () => { readonly isLocal: boolean; readonly socket: SessionSocket } | null,
): SessionMachineOptions {
  const { administrator, confirming, limits, reservedUsers, serverSettings, suspects } = host;
  return {
    access: accessOf(port),
    isForwarded: isForwarding(port),
    preAuthPacketBytesMax: limits.preAuthPacketBytesMax,
    queuedBytesMax: limits.queuedBytesMax,
    heldBytesMax: limits.heldBytesMax,
    alterTableBytesMax: limits.alterTableBytesMax,
    reservedUsers,
    serverSettings,
    administrator,
    suspects,
    confirming,
    hasCapacityFor,
    userOf,
    isLocal: () => server()?.isLocal === true,
    isExpired: () => server()?.isLocal === true && host.gate.isExpired(host.world.monotonicNs()),
    loginVerifier: () => server()?.socket.login ?? null,
    sampleRead: () =>
      accessOf(port) === 'read-write' && server()?.isLocal ? host.reads.sample() : null,
    movedIdsOf: (id) => (server()?.isLocal ? host.movedIds.find(id) : []),
  };
}
