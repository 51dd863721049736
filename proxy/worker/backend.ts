import { scaledDeadline } from '../../base/deadline.ts';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';
import type { CommitQuestion } from '../../mysql-bridge/replication/ledger/commit-search.ts';
import type { SessionPhase } from '../core/session-types.ts';
import {
  type FactsNotice,
  type LinkNotice,
  LinkReader,
  type LogMark,
} from '../core/wire/link-frames.ts';
import type { Binding } from './binding.ts';
import type { SessionClient } from './session-client.ts';
import type { SessionHost } from './session-host.ts';
import type { SessionSocket } from './session-socket.ts';

/** A server closes at once after COM_QUIT, unless its client has sent only a part of that. */
const quitMs = scaledDeadline(1000);
const quitPacket = encodePacket(Uint8Array.of(CommandCode.quit), 0);

export interface BackendEvents {
  onBytes(bytes: Uint8Array): void;
  onDrain?(): void;
  onNotice?(notice: LinkNotice): void;
  onFacts?(facts: FactsNotice): void;
  onLost(): void;
}

/**
 * One connection of a session to the local server or to another node. It emits no events once it
 * has been released, so a session can replace it with another.
 */
export class Backend {
  readonly binding: Binding;
  readonly socket: SessionSocket;
  /** The listener: the session, or the session's move. */
  events: BackendEvents | null = null;
  readonly #host: SessionHost;
  /** Null for the local server. */
  readonly #frames: LinkReader | null;
  /** For the local primary, only the term. For another node, the latest mark that it has sent. */
  #mark: LogMark | null = null;
  /** Any commit of the latest command has a higher log index than this. */
  #commandAfter = 0;
  /** A command is with the server. */
  #isBusy = false;
  #isReleased = false;
  #isLost = false;

  constructor(
    to: { readonly binding: Binding; readonly client: SessionClient },
    host: SessionHost,
  ) {
    this.binding = to.binding;
    this.#host = host;
    this.#frames = this.isLocal ? null : new LinkReader();
    if (this.isLocalPrimary && host.gate.term > 0) this.#mark = { term: host.gate.term, index: 0 };
    this.socket = host.connect(to.binding, to.client);
    const onLost = (): void => {
      this.#isBusy = false;
      this.#isLost = true;
      if (!this.#isReleased) this.events?.onLost();
    };
    this.socket.on('data', (bytes) => this.#receive(bytes));
    this.socket.on('drain', () => this.events?.onDrain?.());
    this.socket.on('end', onLost);
    this.socket.on('error', onLost);
    this.socket.on('close', onLost);
  }

  /** Whether the connection leads to this node's own server. */
  get isLocal(): boolean {
    return this.binding.permission !== null;
  }

  get isLocalPrimary(): boolean {
    return this.binding.permission?.kind === 'gate';
  }

  get isLocalReplica(): boolean {
    return this.binding.permission?.kind === 'read-only';
  }

  /** The local server still has the role that it had at the start. Another node checks its own. */
  get hasPermission(): boolean {
    const { permission } = this.binding;
    if (permission === null) return true;
    return this.#host.gate.epoch(permission.kind) === permission.epoch;
  }

  /** The local replica is being promoted, and waits until this session has left it. */
  get isPromoted(): boolean {
    return this.isLocalReplica && !this.hasPermission;
  }

  /** Null unless the server is a primary whose node reports its commit index. */
  get mark(): LogMark | null {
    if (this.#mark === null || !this.isLocal) return this.#mark;
    const { otherConnectionId = null } = this.socket;
    if (otherConnectionId === 'undecided') return null;
    const mark = { term: this.#mark.term, index: this.#host.gate.commitIndex };
    return otherConnectionId === null ? mark : { ...mark, connectionId: otherConnectionId };
  }

  /** After the login: the server's id of the connection, if it is not that of the greeting. */
  get otherConnectionId(): number | null {
    const id = this.socket.otherConnectionId ?? this.#mark?.connectionId;
    return typeof id === 'number' ? id : null;
  }

  /**
   * Records where the log search for a new command would begin. This node's commit index is not
   * enough for a forwarded session: it lags, so the session's previous commit could come after it.
   */
  beginCommand(connectionId: number | null): void {
    this.#isBusy = true;
    this.#markServed(connectionId);
    if (this.#mark !== null)
      this.#commandAfter = Math.max(this.#mark.index, this.#host.gate.commitIndex);
  }

  endCommand(connectionId: number | null): void {
    this.#isBusy = false;
    this.#markServed(connectionId);
  }

  #markServed(connectionId: number | null): void {
    const { audit, gate } = this.#host;
    if (!audit || !this.isLocal || this.#mark === null || connectionId === null) return;
    const upTo = this.#isBusy ? Number.POSITIVE_INFINITY : gate.commitIndex;
    audit.servedIds.mark({ term: this.#mark.term, connectionId }, upTo);
  }

  /** The query for the latest command's commit in the log; null if the log cannot be searched. */
  question(connectionId: number | null): CommitQuestion | null {
    if (this.#mark === null || connectionId === null) return null;
    return { term: this.#mark.term, after: this.#commandAfter, connectionId };
  }

  #receive(received: Uint8Array): void {
    if (this.#frames === null) {
      if (!this.#isReleased) this.events?.onBytes(received);
      return;
    }
    for (const item of this.#frames.take(received)) {
      if (this.#isReleased) return;
      if (item.kind === 'mark') this.#mark = item.mark;
      else if (item.kind === 'bytes') this.events?.onBytes(item.bytes);
      else if (item.kind === 'facts') this.events?.onFacts?.(item);
      else this.events?.onNotice?.(item);
    }
  }

  /** The node that has forwarded the session has ended it, or its link has failed. */
  forwarderGone(connectionId: number | null, { errored }: Pick<SessionSocket, 'errored'>): void {
    const isBroken = Boolean(errored);
    if (connectionId === null) return;
    // MySQL would keep the session's locks until the running statement ends.
    if (isBroken && this.#isRunningLocally) void this.#host.main.ask('killAbandoned', connectionId);
    // That node may never learn what the latest command has changed.
    if (this.isLocal && this.#mark !== null && (isBroken || this.#isBusy))
      this.#host.audit?.servedIds.giveUp(
        { term: this.#mark.term, connectionId },
        this.#commandAfter,
      );
  }

  /** In the phase `quit`, a COM_QUIT is on its way, and should still arrive. */
  release(session: { readonly connectionId: number | null; readonly phase: SessionPhase }): void {
    const { connectionId, phase } = session;
    this.#isReleased = true;
    const isAbandoned = this.#isRunningLocally && connectionId !== null;
    if (isAbandoned) this.#host.abandoned.add(this.socket, connectionId);
    if (this.isLocalReplica) this.#leaveReplica(connectionId, phase);
    else if (phase === 'quit' && this.isLocal) this.#letServerClose();
    else if (phase === 'quit') this.socket.destroySoon();
    else if (isAbandoned) this.#closeWhenAnswered();
    else this.socket.destroy();
  }

  /** Closes a connection on which no command of the client is under way. */
  hangUp(): void {
    this.#isReleased = true;
    this.socket.destroy();
  }

  get #isRunningLocally(): boolean {
    // Until a login has been routed, the server has nothing to work on.
    const isRunning = this.#isBusy && this.socket.otherConnectionId !== 'undecided';
    return isRunning && this.isLocal && this.hasPermission;
  }

  /** The connection stays until the server closes it. See `ReadOnlyServers`. */
  #leaveReplica(connectionId: number | null, phase: SessionPhase): void {
    const { socket } = this;
    if (socket.destroyed) return;
    this.#host.readers.servers.add(socket, connectionId);
    if (phase === 'idle' && !this.#isLost) socket.write(quitPacket);
    if (phase === 'idle' || phase === 'quit') this.#letServerClose();
    else this.#closeOwnHalf();
  }

  /**
   * The end that closes first keeps its port in TIME_WAIT for a minute. Linux gives no such port to
   * a connection with a chosen source address, so 500 sessions a second would use up all ports.
   */
  #letServerClose(): void {
    if (this.#isLost) this.socket.destroy();
    else {
      this.socket.on('end', () => this.socket.destroy());
      this.socket.setTimeout(quitMs, () => this.#closeOwnHalf());
      this.socket.resume();
    }
  }

  #closeOwnHalf(): void {
    this.socket.end();
    this.socket.resume();
  }

  /** The server sees its client leave, and the open half shows when it has noticed. */
  #closeWhenAnswered(): void {
    this.socket.on('data', () => this.socket.destroy());
    this.#closeOwnHalf();
  }
}
