// Names, values and error messages can hold any character. These functions replace those that a
// terminal would obey or hide. They write JSON's escapes, so JSON keeps its values.

/**
 * Control characters, line separators, and format characters such as the bidirectional overrides.
 * The two joiners stay, because emoji and several scripts are spelled with them.
 */
const hidden = /[[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]--[\n\t\p{Join_Control}]]/gv;

/** For text of several lines: line feeds and tabs stay. */
export function visibleText(text: string): string {
  return text.replaceAll(hidden, (character) => character.split('').map(escapeOf).join(''));
}

/** For text that must stay on its line, such as the cell of a table. */
export function visibleLine(text: string): string {
  return visibleText(text).replaceAll('\n', '\\n').replaceAll('\t', '\\t');
}

function escapeOf(codeUnit: string): string {
  return `\\u${codeUnit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
