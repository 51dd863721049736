import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openLevelLogStore } from '../../log-store/index.ts';
import { releases, unpackReleased } from '../support/released-data.ts';
import { expectRecorded, optionsOfNode } from './recorded-log.ts';
import { temporaryDirectory } from './support.ts';

test('the test data has every release', () => {
  expect(releases.map(({ version }) => version).join(' ')).toBe(
    '0.1.0a 0.1.0b 0.2.0 0.3.0 0.4.0 0.5.0 0.6.0 0.7.0',
  );
});

test.each(releases)(
  'every log of $version opens with its entries, terms, vote and disk id',
  async ({ version, logs }) => {
    await using directory = await temporaryDirectory();
    await unpackReleased(version, directory.path);

    for (const [name, recorded] of Object.entries(logs)) {
      await using store = await openLevelLogStore(optionsOfNode(join(directory.path, name)));
      await expectRecorded(store, recorded, name);
    }
  },
);
