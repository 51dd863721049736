// Removes secrets and the contents of rows from what goes into a bug report. Where it cannot tell
// where a value ends, it removes the rest of the text.

export const removed = '[removed]';

/** Fields that hold a statement, a row's key or a secret. Paths of such files may stay. */
const privateField =
  /^(?:statement|sql|query|keys)$|password|passwd|pwd|secret|token|init.connect/i;
const pathField = /File$|^clusterSecret$/;

/** Everything from the first match of any of these is removed. */
const valueStarts: readonly RegExp[] = [
  // MySQL quotes values in its messages, and does not escape the quotes within them.
  /"|'(?!(?<=[a-z]')[st]\b)/,
  // The statement at which replication stopped, and the first key that differs.
  /(?<=cannot apply [^\s,]+, |, first at )/,
  /\b(?:insert|replace)\s+(?:\w+\s+)?into\b|\bdelete\s+from\b|\bupdate\s+\S+\s+set\b/i,
  /\bselect\s.*\bfrom\b|\bvalues\s*\(|\bidentified\s+(?:by|with)\b|\bquery:/i,
  // The bytes of a record that InnoDB prints, and a password.
  /\bhex [0-9a-f]{2}|(?<=password(?: is generated for \S+)?[:=] ?)/i,
];

const stackFrame = /^\s+at .*:\d+:\d+\)?$/;
const serverLine = /^\d{4}-\d\d-\d\dT\S+ /;
const serverFrame = /^ ?#\d+ 0x[0-9a-f]+ /;

/** Keeps only the first line of a text, up to any value, and the frames of a stack trace. */
export function redactText(text: string): string {
  const [first = '', ...rest] = text.replaceAll(/(?<=:\/\/)[^\s/@]+@/g, '').split('\n');
  const starts = valueStarts.map((pattern) => first.search(pattern)).filter((at) => at >= 0);
  const line = starts.length === 0 ? first : first.slice(0, Math.min(...starts)) + removed;
  return [line, ...rest.filter((one) => stackFrame.test(one))].join('\n');
}

/** Copies parsed JSON or YAML. */
export function redactValue(value: unknown, field = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => redactValue(item, field));
  if (typeof value === 'object' && value !== null) {
    const fields = Object.entries(value).map(([name, item]) => [name, redactValue(item, name)]);
    return Object.fromEntries(fields);
  }
  if (value === null || typeof value === 'boolean') return value;
  if (privateField.test(field) && !pathField.test(field)) return removed;
  return typeof value === 'string' ? redactText(value) : value;
}

/** Keeps the events and stack traces of a node's log. */
export function redactNodeLog(lines: readonly string[]): string[] {
  return lines.flatMap((line) => {
    if (stackFrame.test(line)) return line;
    try {
      return line.startsWith('{') ? JSON.stringify(redactValue(JSON.parse(line))) : [];
    } catch {
      return [];
    }
  });
}

/** Lines without a time continue a value, or are a statement or a page that a crash printed. */
export function redactServerLog(lines: readonly string[]): string[] {
  return lines.filter((line) => serverLine.test(line) || serverFrame.test(line)).map(redactText);
}
