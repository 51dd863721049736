import { expect, test } from 'vitest';
import { utf8 } from '../../../../base/bytes.ts';
import { killScript } from '../../../../proxy/core/move/kill-script.ts';
import { SharedMovedIds } from '../../../../proxy/shared-moved-ids.ts';

/** Returns the SQL for a server on which the session that was greeted with 15 has the id 40. */
function sent(sql: string, processes: readonly string[], isAdministrator = false): unknown {
  const ids = SharedMovedIds.allocate(2);
  ids.add(15, 39)();
  ids.add(15, 40);
  const script = killScript(utf8(sql), { movedIdsOf: (id) => ids.find(id), isAdministrator });
  if (script === null) return sql;
  expect(script.next().value).toContain('IN (15, 40)');
  const rows = processes.map((process) => process.split(' '));
  return script.next({ bytes: new Uint8Array(), error: null, rows }).value ?? sql;
}

test.each([
  ['KILL QUERY 15', ['40 Query'], 'KILL QUERY 40'],
  ['kill 15;', ['40 Sleep'], 'KILL CONNECTION 40'],
  ['KILL QUERY 15', ['15 Sleep', '40 Query'], 'KILL QUERY 40'],
  ['KILL QUERY 15', ['15 Query', '40 Sleep'], 'KILL QUERY 15'],
  ['KILL QUERY 15', ['15 Query', '40 Query'], 'PROXY_KILL_AMBIGUOUS'],
  ['KILL 15', ['15 Sleep', '40 Query'], 'PROXY_KILL_AMBIGUOUS'],
  ['KILL 15', [], 'KILL 15'],
  ['KILL 16', [], 'KILL 16'],
  ['KILL (15)', [], 'KILL (15)'],
])('%s with the sessions %j becomes %s', (sql, processes, expected) => {
  expect(sent(sql, processes)).toContain(expected);
});

test("the administrator's id is that of the process list", () => {
  expect(sent('KILL 15', ['15 Sleep', '40 Query'], true)).toBe('KILL 15');
});
