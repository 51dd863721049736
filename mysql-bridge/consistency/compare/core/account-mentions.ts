// Which accounts some statements may have touched. A statement changes the accounts that it names,
// and adds or removes the rows of other accounts that refer to a role or routine that it names.
// Such a row either is still there on some server, which then lists its account, or is gone on all.

export interface AccountMentions {
  /** The accounts of these users, at any host. */
  readonly users: readonly string[];
  /** The holders of these roles, and of privileges on such routines and proxied users. */
  readonly granted: readonly string[];
  /** Accounts that are not named may also have gained something, as by the rename of a role. */
  readonly mayGiveToOthers?: boolean;
}

/** The names must fit into one request to another node. */
const namesMax = 4000;
const userLengthMax = 32;
const routineLengthMax = 64;

/** A quoted name is found at any quote, so it does not matter where comments and strings end. */
const quotedPlainly = /(?=(['"`])((?:(?!\1)[\s\S]|\1\1){0,192})\1)/g;
const quotedWithEscapes = /(?=(['"])((?:(?!\1)[^\\]|\\[\s\S]|\1\1){0,192})\1)/g;
/** MySQL trims a user name. With this much padding, it may be too long for the patterns above. */
const longPadding = /(?:\s|\\[\s\S]){64}/;
const escapes: Readonly<Record<string, string>> = {
  '0': '\0',
  b: '\b',
  n: '\n',
  r: '\r',
  t: '\t',
  Z: '\x1a',
  '%': '\\%',
  _: '\\_',
};

/** These change an account without its name. */
const namelessWord = /^current_user$/i;
const flushWord = /^flush$/i;
const namelessForms = /user\s*(?:\(\s*)?(?:\)|\/\*|\*\/|#|--)|set\s+password/i;
/** These change only the accounts that they name, even if those are roles. */
const namingForms = /^\s*(?:(?:CREATE|ALTER)\s+(?:USER|ROLE)|GRANT|REVOKE|SET\s+DEFAULT\s+ROLE)\s/i;
const droppingForms = /^\s*DROP\s+(?:USER|ROLE)\s/i;

/** Undefined if the statement may have touched any account. */
export function accountMentionsOf(text: string): AccountMentions | undefined {
  if (longPadding.test(text) || namelessForms.test(text)) return undefined;
  const words = bareWordsOf(text);
  const isNaming = namingForms.test(text);
  const mayGiveToOthers = !isNaming && !droppingForms.test(text);
  if (words.some((word) => namelessWord.test(word))) return undefined;
  if (mayGiveToOthers && words.some((word) => flushWord.test(word))) return undefined;
  const spelled = [...words, ...quotedNamesOf(text)].flatMap((name) => [name, trimmed(name)]);
  const names = [...new Set(spelled)].filter(({ length }) => length <= routineLengthMax);
  // MySQL stores other characters in place of those that are invalid, or above U+FFFF.
  if (names.some((name) => /[\ud800-\udfff\ufffd]/.test(name))) return undefined;
  const users = names.filter(({ length }) => length <= userLengthMax);
  return joinAccountMentions([{ users, granted: isNaming ? [] : names, mayGiveToOthers }]);
}

/** Undefined stands for all accounts. */
export function joinAccountMentions(
  all: readonly (AccountMentions | undefined)[],
): AccountMentions | undefined {
  if (all.includes(undefined)) return undefined;
  const users = [...new Set(all.flatMap((one) => one?.users ?? []))];
  const granted = [...new Set(all.flatMap((one) => one?.granted ?? []))];
  if (Math.max(users.length, granted.length) > namesMax) return undefined;
  return { users, granted, mayGiveToOthers: all.some((one) => one?.mayGiveToOthers === true) };
}

/** For accounts in the form `user@host`. Any `@` may be the one between the two. */
export function usersOf(accounts: readonly string[]): AccountMentions {
  const users = accounts.flatMap((name) =>
    [...name.matchAll(/@/g)].map(({ index }) => name.slice(0, index)),
  );
  return { users, granted: [] };
}

/** The number of a versioned comment, of five or six digits, may stand directly before a word. */
function bareWordsOf(text: string): readonly string[] {
  const readings = text.includes('/*!')
    ? [text, text.replaceAll(/\/\*!\d{5}/g, ' '), text.replaceAll(/\/\*!\d{6}/g, ' ')]
    : [text];
  return readings.flatMap((one) => one.match(/[\w$\u0080-\uffff]+/g) ?? []);
}

/** Each string is read with and without escapes, because the SQL mode decides that. */
function quotedNamesOf(text: string): readonly string[] {
  const plain = [...text.matchAll(quotedPlainly)].map(([, quote = '', name = '']) =>
    name.replaceAll(quote + quote, quote),
  );
  const escaped = [...text.matchAll(quotedWithEscapes)].map(([, quote = '', name = '']) =>
    name.replaceAll(/\\([\s\S])|''|""/g, (pair, character?: string) => {
      if (character !== undefined) return escapes[character] ?? character;
      return pair === quote + quote ? quote : pair;
    }),
  );
  return [...plain, ...escaped];
}

function trimmed(name: string): string {
  return name.replace(/^[\t-\r ]+|[\t-\r ]+$/g, '');
}
