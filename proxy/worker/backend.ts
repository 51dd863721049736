import type { CommitQuestion } from '../../mysql-bridge/replication/ledger/commit-search.ts';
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

  /** Whether the connection leads to another node that has answered in frames. */
  get isFramed(): boolean {
    return this.#frames?.isFramed === true;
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

  /** MySQL would keep the session's locks until the running statement ends. */
  killStatement(connectionId: number | null): void {
    if (this.#isRunningLocally && connectionId !== null)
      void this.#host.main.ask('killAbandoned', connectionId);
  }

  /** `hasQuit`: a COM_QUIT is on its way, and should still arrive. */
  release(session: { readonly connectionId: number | null; readonly hasQuit: boolean }): void {
    const { connectionId, hasQuit } = session;
    this.#isReleased = true;
    const isAbandoned = this.#isRunningLocally && connectionId !== null;
    if (isAbandoned) this.#host.abandoned.add(this.socket, connectionId);
    if (this.isLocalReplica) this.#host.readers.servers.letGo(this.socket, connectionId);
    else if (hasQuit) this.socket.destroySoon();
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

  /** The server sees its client leave, and the open half shows when it has noticed. */
  #closeWhenAnswered(): void {
    const { socket } = this;
    socket.on('data', () => socket.destroy());
    socket.end();
    socket.resume();
  }
}
