/** `@name`, but neither `@@name` nor the second half of an account or of a mail address. */
const variable = /(?<![\w@'"`])@(?:([\w$.\u0080-\uffff]+)|(['"`])((?:\2\2|(?!\2).){1,128})\2)/;
const anywhere = new RegExp(variable.source, 'gs');
const outsideStrings = new RegExp(`${variable.source}|'[^'\\\\]*(?:\\\\.[^'\\\\]*)*'?`, 'gs');
/** MySQL refuses other names. */
const legalName = /^[ -\ud7ff\ue000-\uffff]{1,64}(?<! )$/;

/**
 * The names in an SQL text that look like those of user variables. The list may be too long or too
 * short, so whoever uses it must check it against the server.
 */
export function variableNamesIn(sql: string, where: 'anywhere' | 'outside-strings'): string[] {
  return [...sql.matchAll(where === 'anywhere' ? anywhere : outsideStrings)]
    .map(([, bare, quote = '', quoted = '']) => bare ?? unquote(quoted, quote))
    .filter((name) => legalName.test(name));
}

function unquote(text: string, quote: string): string {
  const name = text.replaceAll(quote + quote, quote);
  return quote === '`' ? name : name.replaceAll('\\\\', '\\');
}
