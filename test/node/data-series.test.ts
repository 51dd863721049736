import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkSeries } from '../../node/directory/data-series.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const history = (...versions: readonly string[]): string =>
  JSON.stringify({
    file_format: '1',
    upgrade_history: versions.map((version) => ({ version, maturity: 'LTS' })),
  });

test.each([
  ['mysql_upgrade_history', history('8.4.3'), '8.4'],
  ['mysql_upgrade_history', history('8.4.3', '9.1.0-2'), '9.1'],
  ['mysql_upgrade_info', '8.0.36', '8.0'],
])('data with %s %s is opened by another series only on request', (name, content, series) => {
  using directory = temporaryDirectory();
  const check = (version: string, origin: 'option' | 'path' | 'fetched') => () =>
    checkSeries(directory.path, { version, origin });
  expect(check('9.7.4', 'fetched')).not.toThrow();
  const data = dataPath(directory.path, 'mysqlData');
  mkdirSync(data, { recursive: true });
  writeFileSync(join(data, name), content);

  expect(check('9.7.4', 'fetched')).toThrow(`Install MySQL ${series} `);
  expect(check('9.7.4', 'path')).toThrow(`is of MySQL ${series},`);
  expect(check(`${series}.99`, 'fetched')()).toBeNull();
  expect(check('9.7.4', 'option')()).toContain(`PERMANENTLY: MySQL ${series} will not`);
  expect(check('5.7.44', 'option')).toThrow('cannot downgrade');
});
