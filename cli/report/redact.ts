import { messageWithoutValues, removed } from '../../mysql-bridge/formats/sql/without-values.ts';
import { isServersOwnLine } from '../../mysql-bridge/server/process/error-log.ts';
import { sentenceWithoutValues, withoutValues } from '../../node/cluster/status/private-values.ts';

// Removes secrets and the contents of rows from what goes into a bug report. Where it cannot tell
// where a value ends, it removes the rest of the text.

/** Fields that hold a statement, a row's key or a secret. Paths of such files may stay. */
const privateField =
  /^(?:statements?|digest|sql|query|keys)$|password|passwd|pwd|secret|token|init.connect/i;
const pathField = /File$|^clusterSecret$/;

/** Everything from the first match of any of these is removed. */
const valueStarts: readonly RegExp[] = [
  /(?<=the refused statement )/,
  /\b(?:insert|replace)\s+(?:\w+\s+)?into\b|\bdelete\s+from\b|\bupdate\s+\S+\s+set\b/i,
  /\bselect\s.*\bfrom\b|\bvalues\s*\(|\bidentified\s+(?:by|with)\b/i,
  /(?<=password(?: is generated for \S+)?[:=] ?)/i,
];

const stackFrame = /^\s+at .*:\d+:\d+\)?$/;

/** Keeps only the first line of a text, up to any value, and the frames of a stack trace. */
export function redactText(text: string): string {
  const [first = '', ...rest] = text.replaceAll(/(?<=:\/\/)[^\s/@]+@/g, '').split('\n');
  const starts = valueStarts.map((pattern) => first.search(pattern)).filter((at) => at >= 0);
  const line = starts.length === 0 ? first : first.slice(0, Math.min(...starts)) + removed;
  const frames = rest.filter((one) => stackFrame.test(one));
  return [messageWithoutValues(sentenceWithoutValues(line)), ...frames].join('\n');
}

/** Copies parsed JSON or YAML. */
export function redactValue(value: unknown): unknown {
  return redactField(withoutValues(value), '');
}

function redactField(value: unknown, field: string): unknown {
  if (Array.isArray(value)) return value.map((item) => redactField(item, field));
  if (typeof value === 'object' && value !== null) {
    const fields = Object.entries(value).map(([name, item]) => [name, redactField(item, name)]);
    return Object.fromEntries(fields);
  }
  if (value === null || typeof value === 'boolean') return value;
  if (privateField.test(field) && !pathField.test(field)) return removed;
  // Logs that version 0.3.0 or earlier wrote have every line of MySQL's error log in this field.
  if (field === 'line' && !isServersOwnLine(String(value))) return removed;
  return typeof value === 'string' ? redactText(value) : value;
}

/** Keeps the events and stack traces of a node's log, without the records of its audit log. */
export function redactNodeLog(lines: readonly string[]): string[] {
  return lines.flatMap((line) => {
    if (stackFrame.test(line)) return line;
    try {
      if (!line.startsWith('{')) return [];
      const fields: object = JSON.parse(line);
      return 'audit' in fields ? [] : JSON.stringify(redactValue(fields));
    } catch {
      return [];
    }
  });
}

export function redactServerLog(lines: readonly string[]): string[] {
  return lines.filter(isServersOwnLine).map(redactText);
}
