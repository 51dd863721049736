import { expect, test } from 'vitest';
import {
  type CarefulForm,
  firstCarefulForm,
  nextCarefulForm,
  ordinaryPosition,
} from '../../../../mysql-bridge/replication/replay/careful-form.ts';

const none = { hasKeylessRows: false, hasHiddenValues: false, mayHaveStaleRows: false };

test('only a row that was marked as a possible cascade is left out, and only if it misses', () => {
  const next = (number: number, position: number) =>
    nextCarefulForm(firstCarefulForm, { number, position }, none);

  expect(next(1032, 9)).toEqual({ ...firstCarefulForm, missed: [9] });
  expect(next(1032, ordinaryPosition)).toBeNull();
  expect(next(1451, 9)).toBeNull();
});

test.each([1032, 1062, 1242])('the forms for error %i come to an end', (number) => {
  const all = { hasKeylessRows: true, hasHiddenValues: true, mayHaveStaleRows: true };
  let form: CarefulForm | null = firstCarefulForm;

  for (let position = 5; form !== null && position < 20_000; position += 1)
    form = nextCarefulForm(form, { number, position }, all);

  expect(form).toBeNull();
});
