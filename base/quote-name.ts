/** Quotes an SQL identifier with backticks, which are valid under every `sql_mode`. */
export function quoteName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}
