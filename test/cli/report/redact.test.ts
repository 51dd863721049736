import { expect, test } from 'vitest';
import {
  redactNodeLog,
  redactServerLog,
  redactText,
  redactValue,
} from '../../../cli/report/redact.ts';

test.each([
  [
    "error 1062, Duplicate entry 'it's private' for key 't.PRIMARY'",
    'error 1062, Duplicate entry ',
  ],
  ['cannot apply 0f3e:17, ALTER TABLE t ADD c INT DEFAULT 4711: error 1', 'cannot apply 0f3e:17, '],
  [
    'most nodes differ in the rows of shop.t, first at id 4711',
    'most nodes differ in the rows of shop.t, first at ',
  ],
  ['failed: insert ignore into t values (4711)', 'failed: '],
  ['failed: UPDATE t SET a = 4711', 'failed: '],
  ['CREATE USER a IDENTIFIED BY private', 'CREATE USER a '],
  [
    'A temporary password is generated for root@localhost: private',
    'A temporary password is generated for root@localhost:',
  ],
])('the values in "%s" are removed', (text, kept) => {
  expect(redactText(text)).toBe(`${kept}[removed]`);
});

test('ordinary sentences and stack traces stay', () => {
  const text = "the node's MySQL doesn't answer\n    at run (file:///app/node.js:1:2)";
  expect(redactText(text)).toBe(text);
  expect(redactText('s3://key:private@bucket/prefix')).toBe('s3://bucket/prefix');
});

test('statements, keys and secrets are removed by the name of their field; paths stay', () => {
  const options = { authentication_ldap_simple_bind_root_pwd: 4711, max_connections: 500 };
  const value = { statement: 'DROP USER x', list: [{ keys: 'id 1' }], passwordFile: '/a', options };
  expect(redactValue(value)).toEqual({
    statement: '[removed]',
    list: [{ keys: '[removed]' }],
    passwordFile: '/a',
    options: { authentication_ldap_simple_bind_root_pwd: '[removed]', max_connections: 500 },
  });
});

test('lines of a log that may continue a value, or quote a crashed query, are left out', () => {
  const time = '2027-01-31T03:00:00.000000Z 9 [ERROR] [MY-010584] [Repl] ';
  const frame = ' #1 0x55d1 handle_fatal_signal';
  const lines = [`${time}Duplicate entry 'a`, "private' for key", 'Query (7f1c): DO 4711', frame];
  expect(redactServerLog(lines)).toEqual([`${time}Duplicate entry [removed]`, frame]);
  expect(redactNodeLog(['{"event":"e","statement":"private"}', 'private', '{"cut'])).toEqual([
    '{"event":"e","statement":"[removed]"}',
  ]);
});

test('records of the audit log are left out of the log of a node', () => {
  const lines = ['{"audit":"login","account":"alice","client":"10.0.0.9:5"}', '{"event":"e"}'];
  expect(redactNodeLog(lines)).toEqual(['{"event":"e"}']);
});
