import { type AccountMentions, joinAccountMentions } from './account-mentions.ts';

// Which objects some statements may have touched. Nothing is parsed: a statement can only change an
// object directly by naming it, so every object whose name is made of the statement's words counts.
// That errs on the safe side, whatever the syntax, quoting or SQL mode.

/** The words of some statements, in lower case. */
export interface Mentions {
  /** Null: every object counts as mentioned. */
  readonly words: readonly string[] | null;
  /**
   * Everything in the statements that can be a name, as it is spelled. With it a server looks
   * objects up by index; without it, it lists them all.
   */
  readonly names?: readonly string[] | undefined;
  /** A statement has characters that were not decoded, so any word outside ASCII may be in it. */
  readonly hasUndecoded: boolean;
  /** A statement may have changed accounts. */
  readonly hasAccounts: boolean;
  /** Which ones; without it, any. */
  readonly accounts?: AccountMentions | undefined;
}

export const noMentions: Mentions = {
  words: [],
  names: [],
  hasUndecoded: false,
  hasAccounts: false,
};
export const allMentions: Mentions = { words: null, hasUndecoded: false, hasAccounts: true };

/** The words must fit into one request to another node. */
const wordsMax = 4000;
/** No name in MySQL is longer. */
const wordLengthMax = 64;

export function wordsOf(text: string): readonly string[] {
  return spelledWordsOf(text).map((word) => word.toLowerCase());
}

/** Each word, and whatever stands between any two quotes of one kind. */
export function namesOf(text: string): readonly string[] {
  const quoted = [...text.matchAll(/(?=([`"])((?:(?!\1)[\s\S]|\1\1){1,64})\1)/g)].map(
    ([, quote = '', name = '']) => name.replaceAll(quote + quote, quote),
  );
  // A name in MySQL has no character above U+FFFF.
  return [...spelledWordsOf(text), ...quoted].filter((name) => !/[\ud800-\udfff]/.test(name));
}

function spelledWordsOf(text: string): readonly string[] {
  const words = text.match(/[\w$\u0080-\uffff]+/g) ?? [];
  return words.filter(({ length }) => length <= wordLengthMax);
}

export function joinMentions(all: readonly Mentions[]): Mentions {
  const words = new Set(all.flatMap((one) => one.words ?? []));
  const isAll = words.size > wordsMax || all.some((one) => one.words === null);
  const names = new Set(all.flatMap((one) => one.names ?? []));
  const hasNames = !isAll && names.size <= wordsMax && all.every((one) => one.names !== undefined);
  const ofAccounts = all.filter(({ hasAccounts }) => hasAccounts).map(({ accounts }) => accounts);
  return {
    words: isAll ? null : [...words],
    ...(hasNames && { names: [...names] }),
    hasUndecoded: all.some((one) => one.hasUndecoded),
    hasAccounts: ofAccounts.length > 0,
    ...(ofAccounts.length > 0 && { accounts: joinAccountMentions(ofAccounts) }),
  };
}

export function isEmptyMentions({ words }: Mentions): boolean {
  return words?.length === 0;
}

/** Returns a test for a qualified name, such as `shop.orders`. */
export function mentionTest({ words, hasUndecoded }: Mentions): (name: string) => boolean {
  if (words === null) return () => true;
  if (words.length === 0) return () => false;
  const known = new Set(words);
  const isKnown = (word: string): boolean =>
    known.has(word) || (hasUndecoded && /[\u0080-\uffff]/.test(word));
  return (name) => wordsOf(name).every(isKnown);
}
