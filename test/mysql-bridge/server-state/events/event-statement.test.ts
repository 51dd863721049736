import { expect, test } from 'vitest';
import { readEventStatement } from '../../../../mysql-bridge/server-state/events/event-statement.ts';

const session = { schema: 'shop', sqlMode: 0n };
const hourly = 'ON SCHEDULE EVERY 1 HOUR';

test.each([
  [`CREATE DEFINER=\`a\`@\`%\` EVENT e ${hourly} DO SELECT 1`, 'ENABLED'],
  [`CREATE DEFINER="a"@"%" EVENT IF NOT EXISTS e ${hourly} disable DO SELECT 1`, 'DISABLED'],
  [
    `CREATE EVENT e ${hourly} ON COMPLETION PRESERVE DISABLE ON SLAVE DO DO 1`,
    'REPLICA_SIDE_DISABLED',
  ],
  [`CREATE EVENT e ${hourly} DO ALTER EVENT e DISABLE`, 'ENABLED'],
  [`CREATE EVENT e ${hourly} COMMENT 'it\\'s DISABLE' DO DO 1`, 'ENABLED'],
  ['/* DISABLE */ ALTER EVENT shop . `e` -- DISABLE\n ENABLE # DISABLE', 'ENABLED'],
  ['/*!50106 ALTER*/ /*!50117 DEFINER=event@db.example*/ /*!50106 EVENT e DISABLE */', 'DISABLED'],
  ['ALTER DEFINER = CURRENT_USER() EVENT e ENABLE /* 99999 DISABLE */', 'ENABLED'],
  ['ALTER EVENT e ON SCHEDULE AT COALESCE(disable, (enable)) + INTERVAL @disable DAY', null],
  ["ALTER EVENT e COMMENT 'ENABLE'", null],
])('%s gives the status %s', (sql, status) => {
  const name = { schema: 'shop', name: 'e' };

  expect(readEventStatement(sql, session)).toEqual({ before: name, after: name, status });
});

test('names may be keywords, hold quotes, and change', () => {
  expect(readEventStatement('ALTER EVENT disable RENAME TO `a``b`.größe', session)).toEqual({
    before: { schema: 'shop', name: 'disable' },
    after: { schema: 'a`b', name: 'größe' },
    status: null,
  });
});

test('a backslash escapes nothing where the sql_mode says so', () => {
  const ansiQuotes = { schema: 'shop', sqlMode: 1n << 2n };
  const noEscapes = { schema: 'shop', sqlMode: 1n << 20n };

  expect(readEventStatement('ALTER EVENT "a\\" DISABLE COMMENT \'"\'', ansiQuotes)).toMatchObject({
    after: { name: 'a\\' },
    status: 'DISABLED',
  });
  expect(
    readEventStatement("ALTER DEFINER='a\\' EVENT e ENABLE COMMENT ''", noEscapes),
  ).toMatchObject({ status: 'ENABLED' });
});

test.each([
  'ALTER TABLE event DISABLE KEYS',
  'CREATE DEFINER=`a`@`%` PROCEDURE event() ALTER EVENT e DISABLE',
  'DROP EVENT e',
  '',
])('%j changes the status of no event', (sql) => {
  expect(readEventStatement(sql, session)).toBeNull();
});
