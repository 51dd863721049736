import { type Refusal, refuse } from './refusal.ts';
import type { Statement } from './statement.ts';

/** The keywords that precede account names. Other names are privileges, objects or passwords. */
const openers = ['user', 'role', 'exists', 'to', 'from', 'for'] as const;

/** MySQL's system accounts. Without them, the views of `information_schema` and `sys` fail. */
const systemUsers: readonly string[] = ['mysql.infoschema', 'mysql.session', 'mysql.sys'];

/** Refuses `CREATE USER`, `GRANT`, `SET PASSWORD` and the like for a protected account. */
export function accountRefusal(statement: Statement): Refusal | null {
  const end = statement.tokens.length;
  // In `GRANT … ON binraft.* TO …` the name is a schema. After `GRANT PROXY ON` it is an account.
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
  const at = statement.after(2, 'if', 'exists');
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

/** Refuses a node's account as DEFINER, because the object would run with all its privileges. */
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
