import type { Command } from 'commander';
import {
  parseDecision,
  type ReplayDecision,
} from '../../../mysql-bridge/replication/replay/decisions/decision.ts';
import type { DecisionRequest } from '../../../node/cluster/stuck-transactions.ts';

export interface DecisionArguments {
  readonly skip?: readonly string[];
  readonly replace?: readonly string[];
  readonly with?: readonly string[];
}

/** Adds the options that get a server past a transaction which it refuses. */
export function withDecisions(command: Command): Command {
  const add = (value: string, before: readonly string[] = []): readonly string[] => [
    ...before,
    value,
  ];
  return command
    .option('--replace <gtid>', 'apply the SQL of --with in place of this transaction', add)
    .option('--with <sql>', 'one DDL statement, or statements that change rows', add)
    .option('--skip <gtid>', 'leave this transaction out; its changes are lost', add);
}

export function decisionRequestsOf(
  { skip = [], replace = [], with: sql = [] }: DecisionArguments,
  command: Command,
): readonly DecisionRequest[] {
  if (replace.length !== sql.length) command.error('error: give one --with for each --replace');
  return [
    ...skip.map((gtid) => ({ gtid, sql: null })),
    ...replace.map((gtid, at) => ({ gtid, sql: sql[at] ?? '' })),
  ];
}

/** Throws REPLAY_BAD_DECISION. */
export function decisionsOf(
  options: DecisionArguments,
  command: Command,
): readonly ReplayDecision[] {
  const decisions = decisionRequestsOf(options, command).map(({ gtid, sql }) =>
    parseDecision(gtid, sql),
  );
  if (new Set(decisions.map(({ gtid }) => gtid)).size < decisions.length)
    command.error('error: name each transaction in only one --skip or --replace');
  return decisions;
}
