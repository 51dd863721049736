import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { ClientErrorCode } from '../client-error.ts';

/** The structure of a response, in as much detail as is needed to find its end. */
export type ResponseShape =
  /** No response. */
  | 'none'
  /** One packet, whatever it is. */
  | 'packet'
  /** OK, ERR, a request for a local file, or a sequence of result sets. */
  | 'results'
  /** Rows without columns in front, up to EOF or ERR. */
  | 'rows'
  | 'prepare'
  /** An authentication exchange, up to OK or ERR. */
  | 'login';

export interface CommandRule {
  readonly shape: ResponseShape;
  /**
   * The command may change what is stored, so an answer that never came leaves its outcome unknown.
   * Statement text is not looked at: a SELECT may call a function that writes.
   */
  readonly mayWrite: boolean;
}

export const queryRule: CommandRule = { shape: 'results', mayWrite: true };
const simple: CommandRule = { shape: 'packet', mayWrite: false };
/**
 * The rule for the health checks of pools. A check must fail by a closed connection, because many
 * drivers pass any error on to the application.
 */
export const checkRule: CommandRule = { shape: 'packet', mayWrite: false };
const silent: CommandRule = { shape: 'none', mayWrite: false };

/**
 * The commands that pass, each with the shape of its answer. `MySQL: Client/Server Protocol,
 * Command Phase`. Those missing here do not exist in the server any more, or belong to replication
 * and operation: see `refusedCommands`.
 */
const rules: ReadonlyMap<number, CommandRule> = new Map<number, CommandRule>([
  [CommandCode.quit, silent],
  [CommandCode.initDb, simple],
  [CommandCode.query, queryRule],
  [CommandCode.fieldList, { shape: 'rows', mayWrite: false }],
  [CommandCode.refresh, { shape: 'packet', mayWrite: true }],
  [CommandCode.statistics, simple],
  [CommandCode.processInfo, { shape: 'results', mayWrite: false }],
  [CommandCode.processKill, simple],
  [CommandCode.debug, simple],
  [CommandCode.ping, checkRule],
  [CommandCode.changeUser, { shape: 'login', mayWrite: false }],
  [CommandCode.stmtPrepare, { shape: 'prepare', mayWrite: false }],
  [CommandCode.stmtExecute, queryRule],
  [CommandCode.stmtSendLongData, silent],
  [CommandCode.stmtClose, silent],
  [CommandCode.stmtReset, simple],
  [CommandCode.setOption, simple],
  [CommandCode.stmtFetch, { shape: 'rows', mayWrite: false }],
  [CommandCode.resetConnection, checkRule],
]);

/**
 * These commands are refused on the application ports. A second binlog reader could acknowledge
 * commits that no majority has (HAZARDS H11), and only the node may stop or overwrite its server
 * (H2).
 */
const refusedCommands: ReadonlySet<number> = new Set<number>([
  CommandCode.shutdown,
  CommandCode.binlogDump,
  CommandCode.binlogDumpGtid,
  CommandCode.registerReplica,
  CommandCode.tableDump,
  CommandCode.clone,
  CommandCode.subscribeGroupReplicationStream,
]);

/** Whether the command with this first byte is a pool's health check. */
export function isCheck(code: number): boolean {
  return rules.get(code) === checkRule;
}

const statementCommands: ReadonlySet<number> = new Set<number>([
  CommandCode.stmtExecute,
  CommandCode.stmtSendLongData,
  CommandCode.stmtClose,
  CommandCode.stmtReset,
  CommandCode.stmtFetch,
]);

/** Whether the id of a prepared statement follows this code. */
export function namesStatement(code: number): boolean {
  return statementCommands.has(code);
}

/** A rule, or why the command does not pass. */
export type CommandVerdict = CommandRule | ClientErrorCode;

/** `code` is the packet's first byte, or -1 if it is empty. `guard/` checks the SQL itself. */
export function classifyCommand(code: number): CommandVerdict {
  const rule = rules.get(code);
  if (rule !== undefined) return rule;
  return refusedCommands.has(code) ? 'PROXY_COMMAND_REFUSED' : 'PROXY_COMMAND_UNKNOWN';
}
