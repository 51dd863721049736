import { expect, test } from 'vitest';
import { redactText, redactValue } from '../../../../cli/report/redact.ts';
import { disputeFindings } from '../../../../mysql-bridge/consistency/verify/disputes.ts';
import {
  messageWithoutValues,
  statementWithoutValues,
} from '../../../../mysql-bridge/formats/sql/without-values.ts';
import { replicationStopText } from '../../../../mysql-bridge/replication/role/replication-stop-text.ts';
import { withoutValues } from '../../../../node/cluster/status/private-values.ts';
import { EventTimeline } from '../../../../node/cluster/timeline/timeline.ts';

const card = '4111111111111111';
const row = `the row with card = ${card} is missing on n1`;
const dispute = { name: 'shop.cards', detail: row, odd: ['n2'], ruling: 'tied' } as const;
const stop = {
  gtid: '0f3e:17',
  number: 1062,
  error: `Duplicate entry '${card}' for key 'cards.PRIMARY'`,
  statement: `ALTER TABLE shop.cards ADD c BIGINT DEFAULT ${card} UNIQUE`,
  kind: 'data',
  isReplayed: false,
} as const;

test.for([
  stop.error,
  `Duplicate entry 'table '${card}' and more' for key 'k'`,
  `Incorrect integer value: '${card}`,
  `Table has no partition for value ${card}`,
  `Invalid JSON text: "${card}"`,
  `Foreign key constraint for table 't', record '${card}' would lead to a duplicate entry`,
  `Event Scheduler: [app@%][shop.nightly] the card ${card} has expired`,
  `Record in index was not found on update: TUPLE (info_bits=0, 2 fields): {[16]${card}}`,
  `Unsafe statement written to the binary log. Statement: DO ${card}`,
])('the value in the message "%s" is removed', (message) => {
  expect(messageWithoutValues(message)).not.toContain(card);
  expect(redactText(message)).not.toContain(card);
});

test.for(["Table 'shop.t' doesn't exist", "Can't find record in 't'", "Plugin 'x' is not loaded"])(
  'the message "%s" has only names, and stays',
  (message) => expect(messageWithoutValues(message)).toBe(message),
);

test.for([
  ['Write_rows on shop.cards', 'Write_rows on shop.cards'],
  ['CREATE TABLE `a b`.t (c INT DEFAULT 5)', 'CREATE TABLE `a b`.t [removed]'],
  ["DO x'41'", 'DO [removed]'],
  ['SELECT 5', 'SELECT [removed]'],
  ['/* for Alice */ DROP TABLE t', '[removed]'],
] as const)('the statement %s is shown as %s', ([statement, shown]) => {
  expect(statementWithoutValues(statement)).toBe(shown);
});

test('sentences name the table and the remedy, and need no cleaning', () => {
  const sentences = [
    replicationStopText(stop, { cause: 'overruled', state: 'given-up', waitsFor: null }),
    ...disputeFindings([dispute]).map(({ text }) => text),
  ];
  for (const sentence of sentences) {
    expect(sentence).toContain('shop.cards');
    expect(sentence).not.toContain(card);
  }
  expect(withoutValues(sentences)).toEqual(sentences);
});

test('the fields with values reach neither a reader without a password nor a report', () => {
  const difference = { keys: `card <= ${card}`, rows: [row], verdict: 'undecided' };
  const status = { standstill: stop, disputes: [dispute], differences: [difference] };
  expect(JSON.stringify([withoutValues(status), redactValue(status)])).not.toContain(card);
});

test.for([
  `most nodes differ from it in the rows of shop.cards, first at card <= ${card}; ${row}`,
  `shop.cards differs between the primary and n2: ${row}. A repair is under way`,
  `shop.cards differs between the primary and n2: rows at card > ${card}`,
  `cannot apply 0f3e:17, ${stop.statement}: error 1062, ${stop.error}`,
  `it cannot apply 0f3e:17: error 1062, ${stop.error}`,
  `its data does not fit the log: 0f3e:17 cannot be applied, error 1062, ${stop.error}`,
  `the server has not got everything: 0f3e:17: 1032 no row\n\nThe transaction:\n  DO ${card}`,
  `applier stopped: 1062 ${stop.error}`,
  `so nothing tells what it wrote: SET sql_log_bin = 0, @card = ${card}`,
])('the sentence "%s" of version 0.3.0 loses its values', (text) => {
  const timeline = new EventTimeline({ self: 'n1', run: 'a', clock: { wallMs: () => 0 } });
  timeline.record({ kind: 'problem', level: 'warn', text });
  expect(JSON.stringify([withoutValues(text), redactText(text), timeline.events])).not.toContain(
    card,
  );
});
