import type { ClientErrorCode } from '../client-error.ts';
import { type Refusal, refuse } from './refusal.ts';
import type { GuardContext, Statement } from './statement.ts';

/** Statements that are refused by the words they begin with, whatever follows. */
interface FixedRule {
  /** The first words of the statement. `|` separates the alternatives for a word. */
  readonly begins: string;
  /** The only port on which the rule applies. */
  readonly access?: GuardContext['access'];
  readonly code: ClientErrorCode;
  readonly reason: string;
  readonly instead: string;
}

const ownLog = {
  code: 'PROXY_STATEMENT_REFUSED',
  reason: 'binraft manages replication',
  instead: 'bring the data of another server with binraft import',
} as const;
const numbering = {
  code: 'PROXY_STATEMENT_REFUSED',
  reason: 'the cluster counts its transactions by binlog and GTIDs',
  instead: 'nothing has to be done: nodes remove old binlogs by themselves',
} as const;
const ownProcess = {
  code: 'PROXY_STATEMENT_REFUSED',
  reason: 'a node starts and stops its server by itself',
  instead: 'stop or restart the node, or do a switchover with binraft transfer',
} as const;
const everywhere = {
  code: 'PROXY_NOT_REPLICATED',
  reason: 'MySQL does not replicate it, so the nodes would diverge',
} as const;

export const fixedRules: readonly FixedRule[] = [
  { begins: 'change master|replication', ...ownLog },
  { begins: 'start|stop|reset replica|slave|group_replication', ...ownLog },
  { begins: 'reset binary|master', ...numbering },
  { begins: 'purge binary|master', ...numbering },
  { begins: 'shutdown', ...ownProcess },
  { begins: 'restart', ...ownProcess },
  {
    begins: 'clone',
    code: 'PROXY_STATEMENT_REFUSED',
    reason: 'it copies or replaces a whole server, bypassing replication',
    instead: 'a new node gets its data by itself',
  },
  {
    begins: 'lock instance',
    access: 'read-only',
    code: 'PROXY_STATEMENT_REFUSED',
    reason: 'on the read-only port it would keep the node from managing its replica',
    instead: 'use the read-write port, or turn off the DDL lock of the backup tool',
  },
  {
    begins: 'alter instance',
    code: 'PROXY_STATEMENT_REFUSED',
    reason: 'keys, redo log and certificates of a server belong to its node',
    instead: 'nothing has to be done',
  },
  {
    begins: 'install|uninstall plugin|component',
    ...everywhere,
    instead: 'load plugins with mysql.options in node.yaml',
  },
  {
    begins: 'create|alter|drop server|resource',
    ...everywhere,
    instead: 'binraft has no replacement for it',
  },
  {
    begins: 'create|alter|drop undo',
    ...everywhere,
    instead: 'nothing has to be done: each server has undo tablespaces of its own',
  },
  {
    begins: 'import table',
    ...everywhere,
    instead: 'bring the data as SQL, with mysqldump or LOAD DATA LOCAL',
  },
];

const byFirstWord = new Map<string, { readonly words: string[][]; readonly rule: FixedRule }[]>();
for (const rule of fixedRules) {
  const words = rule.begins.split(' ').map((alternatives) => alternatives.split('|'));
  for (const first of words[0] ?? []) {
    byFirstWord.set(first, [...(byFirstWord.get(first) ?? []), { words, rule }]);
  }
}

export const fixedWords: readonly string[] = [...byFirstWord.keys()];

export function fixedRefusal(statement: Statement): Refusal | null {
  const found = byFirstWord
    .get(statement.word(0))
    ?.find(({ words }) =>
      words.every((alternatives, at) => alternatives.includes(statement.word(at))),
    );
  const { access } = statement.context;
  if (found === undefined || (found.rule.access ?? access) !== access) return null;
  const what = found.words.map((_, at) => statement.word(at).toUpperCase()).join(' ');
  return refuse(found.rule.code, { ...found.rule, what });
}
