import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { auditLines } from '../../base/audit-record.ts';
import { parseAuditLines } from '../support/audit-lines.ts';

const who = { port: 'binlog', session: null, client: '10.0.0.9:5', outcome: 'failed' } as const;

test('no cut leaves half of a character, and the parts of a statement make the whole', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: -3, max: 3 }), (offset) => {
      const name = `${'a'.repeat(127 + offset)}😀😀`;
      const statement = `${'a'.repeat(6999 + offset)}${'😀'.repeat(4000)}`;
      const record = { ...who, account: name, schema: name, statement };
      const text = auditLines('n1', { audit: 'login', timeMs: 0, ...record });
      expect(text).not.toMatch(/\\ud/);
      const lines = parseAuditLines(text);
      expect(lines.map((line) => line.statement).join('')).toBe(statement);
      expect(lines[0]?.account).toBe(name.slice(0, offset === 0 || offset === -2 ? 127 : 128));
    }),
  );
});

test('a name that arrives with half of a character is made well-formed', () => {
  const text = auditLines('n1', { audit: 'login', timeMs: 0, ...who, account: 'a\ud83d' });
  expect(parseAuditLines(text)).toMatchObject([{ account: 'a\ufffd' }]);
});
