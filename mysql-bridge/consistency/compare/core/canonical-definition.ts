import { canonicalAccount } from './canonical-account.ts';
import type { CanonicalDefinition, ObjectKind } from './definition-text.ts';

// MySQL prints one definition in several ways. The text depends on the server's version, on the
// version that created the object, and on whether the server ran the statement as a replica. So the
// rules here apply between servers of one version too.

const quotedText = /'[^'\\]*(?:(?:\\.|'')[^'\\]*)*'/s.source;
const tokenPattern = new RegExp(`(?:\`[^\`]*\`)+|${quotedText}|[\\w$\\u0080-\\uffff]+|\\S`, 'gs');
/** A default with bytes outside utf8mb3. Early releases of MySQL 8.0 print `?` for them. */
const unprintableDefault = /^0x|^'.*\?/s;
/** MySQL gives a spatial or JSON column of a UNION a default that no statement can declare. */
const impossibleDefault =
  /^( {2}`.*` (?:json|geom\w+|(?:multi)?(?:point|linestring|polygon)) NOT NULL) (?:\/\* +)?DEFAULT '(?:null)?'(?: \*\/)?/gm;

/** `shown` is the result of `comparableText`. */
export function canonicalDefinition(kind: ObjectKind, shown: string): CanonicalDefinition {
  if (kind === 'account') return canonicalAccount(shown);
  const text = withUtf8mb3(shown);
  // The body of a stored program is the user's own text, which every version keeps as it is.
  if (kind !== 'table' && kind !== 'view') return { text, outline: text, unprintable: [] };
  const statement = text.slice(text.indexOf('\nCREATE ') + 1).replace(impossibleDefault, '$1');
  const tokens = (statement.match(tokenPattern) ?? []).filter(isMeaningful);
  return kind === 'table' ? canonicalTable(tokens) : canonicalView(tokens);
}

/** Before MySQL 8.0.30, utf8mb3 and its collations were called utf8. */
export function withUtf8mb3(text: string): string {
  return text.replace(
    /(?<=^|(?:CHARSET|CHARACTER SET|COLLATE|USING)[ =])utf8(?=_|\b)/gim,
    'utf8mb3',
  );
}

function isMeaningful(token: string, at: number, tokens: readonly string[]): boolean {
  const next = tokens[at + 1] ?? '';
  // After CREATE TABLE … SELECT, only the replicas print `DEFAULT NULL` for some nullable columns.
  if (token === 'DEFAULT') return next !== 'NULL';
  if (token === 'NULL') return tokens[at - 1] !== 'DEFAULT';
  // An ASCII literal has the same bytes in all of these character sets.
  return !(/^_(?:utf8(?:mb[34])?|latin1|ascii)$/.test(token) && /^'[ -~]*$/.test(next));
}

function canonicalTable(all: readonly string[]): CanonicalDefinition {
  const isUnprintable = (token: string, at: number): boolean =>
    all[at - 1] === 'DEFAULT' && unprintableDefault.test(token);
  const tokens = all.map((token, at) => (isUnprintable(token, at) ? '?' : token));
  const outline = foldGroups(tokens, ({ before, inside }) => {
    const isExpression = ['AS', 'CHECK', 'DEFAULT'].includes(before.at(-1) ?? '');
    return isExpression ? operandsOf(inside) : inside;
  });
  return {
    text: canonicalText(tokens),
    outline: outline.map(withoutQuotes).join(' '),
    unprintable: all.filter(isUnprintable),
  };
}

function canonicalView(tokens: readonly string[]): CanonicalDefinition {
  const query = tokens.indexOf('AS');
  const outline = [...tokens.slice(0, query + 1), ...operandsOf(tokens)].join(' ');
  return { text: canonicalText(tokens), outline, unprintable: [] };
}

/** The names, strings and numbers among these tokens, sorted and without duplicates. */
function operandsOf(tokens: readonly string[]): readonly string[] {
  return [...new Set(tokens.filter((token) => /^[`'\d]/.test(token)))].sort();
}

function canonicalText(tokens: readonly string[]): string {
  return withPlainRollupOrder(foldGroups(tokens.map(withoutQuotes), canonicalGroup)).join(' ');
}

/** Some names are quoted only if they are keywords, and each version has other keywords. */
function withoutQuotes(token: string): string {
  return /^`[a-z_\u0080-\uffff][\w$\u0080-\uffff]*`$/i.test(token) ? token.slice(1, -1) : token;
}

/** The tokens in and around a pair of parentheses. */
interface Group {
  /**
   * The tokens between the enclosing parenthesis and this group. A rewrite may remove the name of a
   * function here.
   */
  readonly before: string[];
  readonly inside: readonly string[];
  readonly next: string | undefined;
}

/** Replaces each pair of parentheses and its content, the innermost first. */
function foldGroups(
  tokens: readonly string[],
  rewrite: (group: Group) => readonly string[],
): readonly string[] {
  const enclosing: string[][] = [];
  let current: string[] = [];
  for (const [at, token] of tokens.entries()) {
    const before = token === ')' ? enclosing.pop() : undefined;
    if (before !== undefined) {
      for (const one of rewrite({ before, inside: current, next: tokens[at + 1] }))
        before.push(one);
      current = before;
    } else if (token === '(') {
      enclosing.push(current);
      current = [];
    } else current.push(token);
  }
  return [...enclosing.flat(), ...current];
}

function canonicalGroup({ before, inside, next }: Group): readonly string[] {
  // MySQL 8 stores its implicit conversions to Unicode in the definition, and MySQL 9 does not.
  if (before.at(-1) === 'convert' && /^using (?:utf|ucs)/.test(inside.slice(-2).join(' '))) {
    before.pop();
    return inside.slice(0, -2);
  }
  // MySQL 9 prints `(not exists(…))` where MySQL 8 prints `exists(…) is false`.
  if (inside.length === 3 && inside[0] === 'not' && inside[1] === 'exists')
    return [...inside.slice(1), 'is', 'false'];
  // Since MySQL 8.0.31, `a union b union all c` is printed with parentheses around `a union b`.
  const isFirstOperand = next === 'union' && !before.includes('union');
  if (isFirstOperand && inside.includes('union') && !inside.includes('limit')) return inside;
  return [`(${withPlainRollupOrder(inside).join(' ')})`];
}

/** Only early releases of MySQL 8.0 qualify the columns of an ORDER BY after WITH ROLLUP. */
function withPlainRollupOrder(tokens: readonly string[]): readonly string[] {
  const rollup = tokens.lastIndexOf('rollup');
  const order = rollup === -1 ? -1 : tokens.indexOf('order', rollup);
  if (order === -1) return tokens;
  return tokens.filter((token, at) => at < order || (token !== '.' && tokens[at + 1] !== '.'));
}
