import { type Refusal, refuse } from './refusal.ts';
import type { Statement } from './statement.ts';

/** These functions describe the session, and each node runs the statement in another session. */
const sessionFunctions: ReadonlySet<string> = new Set([
  'current_role',
  'ps_current_thread_id',
  'roles_graphml',
]);
/** These functions depend on the session's `block_encryption_mode`, which is not in the binlog. */
const encryptionFunctions: ReadonlySet<string> = new Set(['aes_encrypt', 'aes_decrypt']);

/** Refuses DDL with an expression or a file path that each node would evaluate differently. */
export function computedRefusal(statement: Statement): Refusal | null {
  const { kind } = statement;
  if (kind === 'tablespace') return datafileRefusal(statement);
  if (kind !== 'table' && kind !== 'index') return null;
  const called = statement.tokens.filter((token, at) => {
    const isName = /^(?:exists|index|key|on|references|table|unique)$/.test(statement.word(at - 1));
    return token.kind === 'word' && statement.mark(at + 1) === '(' && !isName;
  });
  const name = called.find(({ text }) => encryptionFunctions.has(text))?.text;
  // CREATE TABLE … SELECT is replicated as rows, so its query may call these functions.
  if (name !== undefined && statement.find(0, 'select') === statement.tokens.length) {
    return refuse('PROXY_NOT_REPLICATED', {
      what: `${name.toUpperCase()}() in the definition of a table`,
      reason: 'other nodes would compute it by their own block_encryption_mode',
      instead: 'write its value into an ordinary column',
    });
  }
  const own = called.find(({ text }) => sessionFunctions.has(text))?.text;
  if (own !== undefined && statement.word(0) === 'alter') {
    return refuse('PROXY_NOT_REPLICATED', {
      what: `ALTER TABLE with ${own.toUpperCase()}()`,
      reason: 'its value is another one on each node',
      instead: 'add the column without it, then UPDATE the rows',
    });
  }
  return directoryRefusal(statement);
}

function directoryRefusal(statement: Statement): Refusal | null {
  const hasPath = statement.tokens.some((_, at) => {
    const pathAt = statement.mark(at + 2) === '=' ? at + 3 : at + 2;
    const isOption =
      /^(?:data|index)$/.test(statement.word(at)) && statement.word(at + 1) === 'directory';
    return isOption && statement.name(pathAt).includes('/');
  });
  if (!hasPath) return null;
  return refuse('PROXY_NOT_REPLICATED', {
    what: 'DATA DIRECTORY',
    reason: 'each node keeps its files in a directory of its own',
    instead: 'leave it out',
  });
}

function datafileRefusal(statement: Statement): Refusal | null {
  const path = statement.name(statement.find(0, 'datafile') + 1);
  if (!/[/\\]/.test(path)) return null;
  return refuse('PROXY_NOT_REPLICATED', {
    what: 'ADD DATAFILE with a path',
    reason: 'each node keeps its files in a directory of its own',
    instead: "give the bare name of the file, as in 'shop.ibd'",
  });
}
