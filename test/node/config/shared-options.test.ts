import { expect, test } from 'vitest';
import { sharedOptions } from '../../../node/config/shared-options.ts';

test('only options that change the result of a statement must be equal on all nodes', () => {
  const options = {
    'innodb-ft-min-token-size': 2,
    loose_NGRAM_token_size: 3,
    innodb_ft_cache_size: 8_000_000,
    innodb_lock_wait_timeout: 7,
    innodb_native_foreign_keys: true,
  };

  expect(sharedOptions(options)).toEqual({
    innodb_ft_min_token_size: '2',
    innodb_native_foreign_keys: 'true',
    ngram_token_size: '3',
  });
});
