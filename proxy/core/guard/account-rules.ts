import { type Refusal, refuse } from './refusal.ts';
import type { Statement } from './statement.ts';

/**
 * In front of the accounts that a statement is about. Elsewhere a name is a privilege, an object or
 * a password.
 */
const openers = ['user', 'role', 'exists', 'to', 'from', 'for'] as const;

/**
 * MySQL's own: without them the views of `information_schema` and `sys` answer with errors, on all
 * nodes.
 */
const systemUsers: readonly string[] = ['mysql.infoschema', 'mysql.session', 'mysql.sys'];

/**
 * `CREATE USER`, `GRANT`, `SET PASSWORD` and their like, where they are about an account of the
 * nodes.
 */
export function accountRefusal(statement: Statement): Refusal | null {
  const end = statement.tokens.length;
  // `GRANT … ON binraft.* TO …` is about a schema that happens to have the name; GRANT PROXY ON is
  // about an account.
  const objects = statement.find(0, 'on');
  const isProxy = statement.word(objects - 1) === 'proxy';
  const subjects = isProxy ? objects : statement.find(objects, 'to', 'from');
  const found = statement
    .listed({ from: 1, to: end }, ...openers, ...(isProxy ? ['on'] : []))
    .filter((at) => at < objects || at > subjects)
    .find((at) => isReserved(statement, at) || systemUsers.includes(statement.name(at)));
  return found === undefined ? ownLimitsRefusal(statement) : refusal(statement.name(found));
}

/** MySQL asks for no privilege if an account changes its attributes together with its password. */
function ownLimitsRefusal(statement: Statement): Refusal | null {
  const { context, tokens } = statement;
  const user = context.ordinaryUser?.() ?? null;
  if (user === null || statement.word(0) !== 'alter') return null;
  const at = statement.behind(2, 'if', 'exists');
  const isOwn =
    statement.word(at) === 'current_user' ||
    statement.name(at).toLowerCase() === user.toLowerCase();
  const attribute =
    tokens[statement.find(statement.find(at, 'identified', 'discard'), 'attribute') + 1];
  if (!isOwn || attribute?.text.includes('binraft') !== true) return null;
  return refuse('PROXY_ACCOUNT_PROTECTED', {
    what: 'a change of your own password and limits in one statement',
    reason: 'only an administrator may change the limits of an account',
    instead: 'change the password alone',
  });
}

/** What is defined as an account of the nodes runs with all their privileges. */
export function definerRefusal(statement: Statement): Refusal | null {
  const definer = statement.find(0, 'definer') + 2;
  return definer < statement.kindAt && isReserved(statement, definer)
    ? refusal(statement.name(definer))
    : null;
}

function isReserved(statement: Statement, at: number): boolean {
  return statement.context.reservedUsers.includes(statement.name(at));
}

function refusal(account: string): Refusal {
  return {
    ...refuse('PROXY_ACCOUNT_PROTECTED', {
      what: `a statement about the account ${account}`,
      reason: 'no server of the cluster works without it',
      instead: 'leave this account out of the statement',
    }),
    isSkippedInDumps: true,
  };
}
