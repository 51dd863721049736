const quoted = /('(?:[^'\\]|\\[\s\S]|'')*'|"(?:[^"\\]|\\[\s\S]|"")*"|`(?:[^`]|``)*`)/;

/** Changes SQL, and leaves texts and quoted names in it alone. */
export function changeOutsideQuotes(sql: string, change: (code: string) => string): string {
  return sql
    .split(quoted)
    .map((part, index) => (index % 2 === 1 ? part : change(part)))
    .join('');
}

/** SQL with blanks for texts and quoted names, each character at its place. */
export function withoutQuoted(sql: string): string {
  return sql
    .split(quoted)
    .map((part, index) => (index % 2 === 1 ? ' '.repeat(part.length) : part))
    .join('');
}
