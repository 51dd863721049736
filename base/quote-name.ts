/** An identifier of SQL in backticks, which is valid under every `sql_mode`. */
export function quoteName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}
