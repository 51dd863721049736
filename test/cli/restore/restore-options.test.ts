import { expect, test } from 'vitest';
import { mergedOptions } from '../../../cli/restore/restore-options.ts';

test('an option that an earlier version recorded, and that is refused now, does not stop a restore', () => {
  const known = {
    session_track_gtids: 'OFF',
    innodb_flush_method: 'nosync',
    ngram_token_size: '3',
  };

  expect(mergedOptions({ known, origin: 'the backup', given: {} })).toEqual({
    ngram_token_size: '3',
  });
});
