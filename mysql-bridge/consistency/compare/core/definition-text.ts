import type { SchemaObjectKind } from '../../../formats/sql/object-kinds.ts';

/** The kinds of objects whose definitions are compared. An account includes its grants. */
export type ObjectKind = SchemaObjectKind | 'schema' | 'account';

/** A definition in a form that depends neither on a server's version nor on its history. */
export interface CanonicalDefinition {
  readonly text: string;
  /** The text without the parts in which versions may differ in ways that are not known yet. */
  readonly outline: string;
  /** Values that some versions print as `?`. They are comparable only within one version. */
  readonly unprintable: readonly string[];
}

/**
 * Removes from a definition what may differ between servers with equal data: the next
 * AUTO_INCREMENT value, which a rolled back insert moves on the primary alone; how a column's
 * collation is spelled; whether an event is enabled; and the order of grants. The digests
 * must stay those of version 0.7.0, unless `compareMethod` is raised.
 */
export function comparableText(kind: ObjectKind, text: string): string {
  switch (kind) {
    case 'table':
      // Only the line with the table's options begins like this: line ends in comments are escaped.
      return text.replace(/^(\) ENGINE=\w+) AUTO_INCREMENT=\d+/m, '$1').replace(collation, '$1');
    case 'event':
      return text.replace(
        /(ON COMPLETION (?:NOT )?PRESERVE) (?:ENABLE|DISABLE(?: ON (?:SLAVE|REPLICA))?)/,
        '$1',
      );
    case 'account':
      return text.split('\n').map(sortedGrant).sort().join('\n');
    default:
      return text;
  }
}

/**
 * A column's name and type, followed by its character set and collation. MySQL prints those two or
 * leaves them out depending on how the statement named them, so they are compared separately.
 */
const collation =
  /^( {2}`(?:[^`]|``)+` \w+(?:\((?:[^')]|'[^']*')*\))?)(?: CHARACTER SET \w+)?(?: COLLATE \w+)?/gm;

/** Splits a line of `SHOW GRANTS` around its privileges or roles. Returns null for other lines. */
export function parseGrant(
  line: string,
): { readonly verb: string; readonly items: readonly string[]; readonly rest: string } | null {
  const [, verb, list = '', rest = ''] = /^(GRANT|REVOKE) (.*?)( (?:ON|TO) .*)$/.exec(line) ?? [];
  if (verb === undefined) return null;
  const items = list.match(/(?:`[^`]*`|\([^)]*\)|[^,])+/g) ?? [];
  return { verb, items: items.map((item) => item.trim()), rest };
}

/** Sorts the privileges, columns or roles that one line of `SHOW GRANTS` lists. */
function sortedGrant(line: string): string {
  const grant = parseGrant(line);
  if (grant === null) return line;
  const { verb, items, rest } = grant;
  const sorted = items.map((item) => item.replace(/(?<=\().*(?=\)$)/, sortedList)).sort();
  return `${verb} ${sorted.join()}${rest}`;
}

function sortedList(list: string): string {
  return list.split(', ').sort().join();
}
