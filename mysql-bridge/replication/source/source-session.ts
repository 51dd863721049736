import { assert, assertNever } from '../../../base/assert.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import {
  cachingSha2Password,
  FastAuthResult,
} from '../../formats/protocol/auth/caching-sha2-password.ts';
import { writeAuthMoreData } from '../../formats/protocol/auth-packets.ts';
import { integerColumn, textColumn } from '../../formats/protocol/column-definition.ts';
import {
  type BinlogDumpGtid,
  type Command,
  readCommand,
  writeCommand,
} from '../../formats/protocol/commands.ts';
import {
  Capability,
  CommandCode,
  ServerStatus,
  utf8mb4GeneralCi,
} from '../../formats/protocol/constants.ts';
import { type ErrPacket, writeErr } from '../../formats/protocol/err-packet.ts';
import { MalformedPacketError } from '../../formats/protocol/errors.ts';
import { writeGreeting } from '../../formats/protocol/handshake.ts';
import { plainOk, writeOk } from '../../formats/protocol/ok-packet.ts';
import type { Packet } from '../../formats/protocol/packet-framer.ts';
import { writeTextResultSet } from '../../formats/protocol/result-set.ts';
import type { SessionChoices } from '../../server/client/log-in.ts';
import { isConsumerName } from './consumer-position.ts';
import { type DumpCommand, originOf } from './dump-origin.ts';
import type { LogFilePosition } from './log-file-position.ts';
import { routeOf } from './query-route.ts';
import { malformedPacket, unknownCommand } from './source-error.ts';
import {
  type SentPassword,
  type SourceAccount,
  SourceLogin,
  type SourceLoginOptions,
} from './source-login.ts';
import { answerQuery, type SourceFacts } from './source-query.ts';

export interface SourceSessionOptions extends SourceLoginOptions {
  readonly connectionId: number;
  readonly version: string;
  /** The connection handles the TLS request and handshake, so the session sees neither. */
  readonly offersTls?: boolean;
  /** Asked when a login has succeeded: a refusal if the port is full or needs TLS, else null. */
  refusalOfLogin?(): ErrPacket | null;
  /** Asked at each statement. */
  facts(): Pick<SourceFacts, 'systemVariables' | 'files'>;
}

/** A replica asks for all transactions but those it has. */
export interface DumpRequest extends BinlogDumpGtid {
  /** The start position of a client that does not use GTIDs. */
  readonly position: LogFilePosition | null;
  /** See `RequestedStart`. */
  readonly isMysqlbinlog?: boolean;
  /** The sequence id of the first response packet. */
  readonly sequence: number;
  /** 0 disables heartbeats. */
  readonly heartbeatPeriodNs: bigint;
  readonly replicaUuid: string | null;
  /** False if the client expects no checksum before the first FORMAT_DESCRIPTION. */
  readonly wantsChecksums: boolean;
  /** The name of a consumer of changes, which may be empty. Undefined for every other client. */
  readonly consumer?: string | undefined;
  /** The name that the client gave itself at its login, such as `mysqlbinlog`. */
  readonly program?: string | undefined;
}

/** The user and the session choices for a login at the primary. */
export interface RelayLogin extends SessionChoices {
  readonly user: string;
}

/** The effects of a session. `send` numbers its packets from `sequence` on. */
export type SourceEffect =
  | { readonly kind: 'send'; readonly payloads: readonly Uint8Array[]; readonly sequence: number }
  | { readonly kind: 'send-key'; readonly sequence: number }
  /** The caller reports the result with `passwordChecked`. */
  | { readonly kind: 'check-password'; readonly password: SentPassword; readonly sequence: number }
  | { readonly kind: 'logged-in'; readonly user: string }
  /** A command for the primary, whose answer goes to the client as it is. */
  | { readonly kind: 'relay'; readonly payload: Uint8Array; readonly login: RelayLogin }
  /** `answer` is due when the ledger has everything that is committed now. */
  | { readonly kind: 'catch-up'; readonly answer: () => SourceEffect }
  | { readonly kind: 'start-dump'; readonly request: DumpRequest }
  | { readonly kind: 'close'; readonly reason: string };

export interface FailedSourceLogin {
  readonly user: string;
  readonly err: ErrPacket;
}

type State =
  | { readonly kind: 'greeted' }
  | { readonly kind: 'ready'; readonly login: RelayLogin; readonly isRelayed: boolean }
  | { readonly kind: 'dumping' }
  | { readonly kind: 'closed'; readonly failedLogin?: FailedSourceLogin | undefined };

/**
 * The offered capabilities leave out compression and the newer packet formats, which are not
 * needed.
 */
const offered: number =
  Capability.longPassword |
  Capability.foundRows |
  Capability.multiStatements |
  Capability.multiResults |
  Capability.psMultiResults |
  Capability.longFlag |
  Capability.connectWithDb |
  Capability.protocol41 |
  Capability.transactions |
  Capability.secureConnection |
  Capability.pluginAuth |
  Capability.pluginAuthLengthEncoded |
  Capability.connectAttributes;
const variablesMax = 64;
/**
 * The commands that are relayed besides queries. COM_CHANGE_USER is not, because the primary would
 * mistake the node for the client.
 */
const relayedCommands: ReadonlySet<number | undefined> = new Set([
  ...[CommandCode.initDb, CommandCode.ping, CommandCode.fieldList, CommandCode.resetConnection],
  ...[CommandCode.stmtPrepare, CommandCode.stmtExecute, CommandCode.stmtSendLongData],
  ...[CommandCode.stmtFetch, CommandCode.stmtReset, CommandCode.stmtClose],
]);

/**
 * One client of the binlog port from greeting to dump, without socket or clock: packets in, effects
 * out. Malformed input is answered and ends the session; it never throws.
 */
export class SourceSession {
  readonly #options: SourceSessionOptions;
  readonly #variables = new Map<string, string>();
  readonly #login: SourceLogin;
  /** MySQL has checked the login, so the account has the privileges that tools look for. */
  #hasOwnGrants = false;
  #state: State = { kind: 'greeted' };
  #unixSeconds = 0;

  constructor(options: SourceSessionOptions) {
    this.#options = options;
    this.#login = new SourceLogin(options);
  }

  get isLoggedIn(): boolean {
    return this.#state.kind === 'ready' || this.#state.kind === 'dumping';
  }

  /** Set if the session has ended with an error after the client named a user, but before OK. */
  get failedLogin(): FailedSourceLogin | undefined {
    return this.#state.kind === 'closed' ? this.#state.failedLogin : undefined;
  }

  /** The first packet; to be sent with sequence number 0. */
  greeting(): SourceEffect {
    const { version, connectionId, nonce, offersTls = false } = this.#options;
    const payload = writeGreeting({
      serverVersion: version,
      connectionId,
      nonce,
      capabilities: offersTls ? offered | Capability.ssl : offered,
      characterSet: utf8mb4GeneralCi,
      status: ServerStatus.autocommit,
      authPlugin: cachingSha2Password,
    });
    return { kind: 'send', payloads: [payload], sequence: 0 };
  }

  /**
   * A whole packet of the client. `unixSeconds`: the wall clock, which replicas compare with their
   * own.
   */
  receive(packet: Packet, unixSeconds: number): readonly SourceEffect[] {
    this.#unixSeconds = unixSeconds;
    try {
      return this.#receive(packet);
    } catch (thrown) {
      if (!(thrown instanceof MalformedPacketError)) throw thrown;
      return this.refuse(malformedPacket(thrown.message), packet.sequence + 1);
    }
  }

  /** The primary has accepted the password, or has refused it with `err`. */
  passwordChecked(err: ErrPacket | null, sequence: number): readonly SourceEffect[] {
    if (this.#state.kind !== 'greeted') return [];
    return err === null ? this.#admit(this.#login.proved, sequence) : this.refuse(err, sequence);
  }

  /** Answers with an error and ends the session. */
  refuse(err: ErrPacket, sequence: number): readonly SourceEffect[] {
    const user = this.#state.kind === 'greeted' ? this.#login.user : null;
    this.#state = { kind: 'closed', failedLogin: user === null ? undefined : { user, err } };
    return [send(sequence, writeErr(err)), { kind: 'close', reason: err.message }];
  }

  #receive(packet: Packet): readonly SourceEffect[] {
    const state = this.#state;
    switch (state.kind) {
      case 'greeted':
        return this.#receiveLogin(packet.payload, packet.sequence + 1);
      case 'ready':
        return this.#receiveCommand(packet, state);
      case 'dumping':
        // Like MySQL, ignore commands during a dump, such as keep-alive pings. Only COM_QUIT
        // counts.
        return packet.payload[0] === CommandCode.quit
          ? this.#close('the client ended the dump')
          : [];
      case 'closed':
        return [];
      default:
        return assertNever(state);
    }
  }

  #receiveLogin(payload: Uint8Array, sequence: number): readonly SourceEffect[] {
    const step = this.#login.receive(payload);
    switch (step.kind) {
      case 'ask':
        return [send(sequence, step.payload)];
      case 'send-key':
      case 'check-password':
        return [{ ...step, sequence }];
      case 'proved':
        return this.#admit(step.account, sequence);
      case 'refuse':
        return this.refuse(step.err, sequence);
      default:
        return assertNever(step);
    }
  }

  /** `known` is null for an account whose password the primary has checked. */
  #admit(known: SourceAccount | null, sequence: number): readonly SourceEffect[] {
    const refusal = this.#options.refusalOfLogin?.() ?? null;
    if (refusal !== null) return this.refuse(refusal, sequence);
    const { response } = this.#login;
    const capabilities = (response.capabilities & offered) >>> 0;
    const { user, characterSet, database } = response;
    const login = { user, capabilities, characterSet, database };
    this.#hasOwnGrants = known === null;
    this.#state = { kind: 'ready', login, isRelayed: known === null || known.isRelayed === true };
    const fastAuth =
      known === null ? [] : [writeAuthMoreData(Uint8Array.of(FastAuthResult.success))];
    return [
      send(sequence, ...fastAuth, writeOk(plainOk, capabilities)),
      { kind: 'logged-in', user },
    ];
  }

  #receiveCommand(
    { payload, sequence }: Packet,
    { login, isRelayed }: Extract<State, { kind: 'ready' }>,
  ): readonly SourceEffect[] {
    const { capabilities, user } = login;
    const command = withPlainFile(readCommand(payload, capabilities));
    if (command.kind === 'reset-connection') this.#variables.clear();
    if (isRelayed && relayedCommands.has(payload[0])) return [{ kind: 'relay', payload, login }];
    if (command.kind === 'query' && (isRelayed || this.#isConsumerAskingForEnd(command.sql)))
      return [this.#route(command.sql, { payload, sequence }, login)];
    const ok = (): readonly SourceEffect[] => [send(sequence + 1, writeOk(plainOk, capabilities))];
    switch (command.kind) {
      case 'quit':
        return this.#close('the client said goodbye');
      case 'ping':
      case 'init-db':
      case 'register-replica':
      case 'reset-connection':
        return ok();
      case 'query':
        return [send(sequence + 1, ...this.#answer(command.sql, capabilities, user))];
      case 'binlog-dump-gtid':
      case 'binlog-dump':
        return this.#startDump(command, sequence + 1);
      case 'statistics':
        return [send(sequence + 1, writeErr(unknownCommand(CommandCode.statistics)))];
      case 'other':
        return [send(sequence + 1, writeErr(unknownCommand(command.code)))];
      default:
        return assertNever(command);
    }
  }

  /** A consumer that starts "now" must not get what was acknowledged before. */
  #isConsumerAskingForEnd(sql: string): boolean {
    return this.#consumer !== undefined && routeOf(sql).kind === 'end-of-log';
  }

  /** People see the name on their terminals, so a malformed one counts as none. */
  get #consumer(): string | undefined {
    const name = this.#variables.get('binraft_consumer');
    return name === undefined || isConsumerName(name) ? name : '';
  }

  #route(sql: string, { payload, sequence }: Packet, login: RelayLogin): SourceEffect {
    const { capabilities, user } = login;
    const answer = (): SourceEffect => send(sequence + 1, ...this.#answer(sql, capabilities, user));
    const route = routeOf(sql, { hasOwnGrants: this.#hasOwnGrants });
    switch (route.kind) {
      case 'source':
        return answer();
      case 'end-of-log':
        return { kind: 'catch-up', answer };
      case 'primary':
        // Variables that it sets may steer a dump, so they are kept here as well.
        this.#answer(sql, capabilities, user);
        return { kind: 'relay', payload, login };
      case 'primary-instead': {
        const instead = writeCommand({ kind: 'query', sql: route.sql }, capabilities);
        return { kind: 'relay', payload: instead, login };
      }
      default:
        return assertNever(route);
    }
  }

  #answer(sql: string, capabilities: number, user: string): readonly Uint8Array[] {
    const facts: SourceFacts = {
      unixSeconds: this.#unixSeconds,
      user,
      connectionId: this.#options.connectionId,
      ...this.#options.facts(),
    };
    const answer = answerQuery(sql, facts, this.#variables);
    switch (answer.kind) {
      case 'rows': {
        const columns = answer.columns.map(({ name, isInteger }) =>
          isInteger ? integerColumn(name) : textColumn(name),
        );
        return writeTextResultSet({ columns, rows: answer.rows }, capabilities);
      }
      case 'variables-set':
        for (const [name, value] of answer.variables) {
          if (this.#variables.size < variablesMax) this.#variables.set(name, value);
        }
        return [writeOk(plainOk, capabilities)];
      case 'err':
        return [writeErr(answer.err)];
      default:
        return assertNever(answer);
    }
  }

  #startDump(command: DumpCommand, sequence: number): readonly SourceEffect[] {
    assert(this.#state.kind === 'ready', 'only a session that is logged in may dump');
    const program = new Map(this.#login.response.attributes).get('program_name');
    const origin = originOf(command, program);
    if (origin.kind === 'refused') return [send(sequence, writeErr(origin.err))];
    this.#state = { kind: 'dumping' };
    const { flags, serverId, file, offset } = command;
    const request: DumpRequest = {
      flags,
      serverId,
      file,
      offset: BigInt(offset),
      // Copy the bytes, which are a view on the socket's chunk.
      exclude: 'exclude' in command ? new Uint8Array(command.exclude) : new GtidSet().encode(),
      position: origin.position,
      isMysqlbinlog: origin.isMysqlbinlog,
      sequence,
      heartbeatPeriodNs: this.#heartbeatPeriodNs(),
      replicaUuid: this.#variable('replica_uuid', 'slave_uuid'),
      wantsChecksums: this.#variable('source_binlog_checksum', 'master_binlog_checksum') !== 'NONE',
      consumer: this.#consumer,
      program,
    };
    return [{ kind: 'start-dump', request }];
  }

  /** Reads a user variable by its name since MySQL 8.0.26, or else by its older name. */
  #variable(name: string, oldName: string): string | null {
    return this.#variables.get(name) ?? this.#variables.get(oldName) ?? null;
  }

  #heartbeatPeriodNs(): bigint {
    const text = this.#variable('source_heartbeat_period', 'master_heartbeat_period');
    return text !== null && /^\d{1,18}$/.test(text) ? BigInt(text) : 0n;
  }

  #close(reason: string): readonly SourceEffect[] {
    this.#state = { kind: 'closed' };
    return [{ kind: 'close', reason }];
  }
}

/** Some clients end the name of a file with zeros, as C does. */
function withPlainFile(command: Command): Command {
  return 'file' in command ? { ...command, file: command.file.replace(/\0.*$/s, '') } : command;
}

function send(sequence: number, ...payloads: readonly Uint8Array[]): SourceEffect {
  return { kind: 'send', payloads, sequence };
}
