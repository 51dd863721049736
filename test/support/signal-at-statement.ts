import { Connection } from 'mysql2/promise';

// With `node --import 'signal-at-statement.ts?SIGNAL=TEXT'`, the process sends itself that signal
// once, just before its first SQL statement that begins with this text. It announces that.

const [[signal, text] = []] = new URL(import.meta.url).searchParams;
const prototype = Connection.prototype as unknown as { query(sql: unknown): unknown };
const { query } = prototype;

prototype.query = function (sql: unknown, ...rest: unknown[]): unknown {
  if (String(sql).startsWith(text ?? '')) {
    prototype.query = query;
    process.stdout.write(`${signal}\n`);
    process.kill(process.pid, signal);
  }
  return Reflect.apply(query, this, [sql, ...rest]);
};
