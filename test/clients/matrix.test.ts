import { expect, test } from 'vitest';
import { checkNames } from './checks.ts';
import { type Answers, differencesOf, renderMatrix, type TriedClient } from './matrix.ts';

function answers(changed: Answers = {}): Answers {
  const right = [{ statement: 'SELECT 1', text: '1', isRight: true }];
  return { ...Object.fromEntries(checkNames.map((name) => [name, right])), ...changed };
}

const lost = [{ statement: 'SELECT 1', text: 'error 2013', isRight: false }];
const fine: TriedClient = { name: 'fine', version: '1.0', plain: answers(), cluster: answers() };
const known = [
  { check: 'transfer', plain: /^1$/, cluster: /2013/, reason: 'sessions move' } as const,
];

test('a client with the same answers from the plain server and the cluster has no differences', () => {
  expect(differencesOf(fine)).toEqual([]);
  expect(renderMatrix([fine], { colours: false })).toMatch(/^fine +1\.0( +✓){10}$/m);
});

test('a client that fails with a plain server, too, is shown as such and does not differ', () => {
  const refused = answers({ types: lost });
  const client = { ...fine, plain: refused, cluster: refused };
  expect(differencesOf(client)).toEqual([]);
  const text = renderMatrix([client], { colours: false });
  expect(text).toMatch(/^fine +1\.0 +✓ +✓ +– +✓/m);
  expect(text).toContain('fine, types: SELECT 1\n  error 2013');
});

test('a client that cannot log in has no results for the other checks', () => {
  const refused = { 'log-in': lost };
  const text = renderMatrix([{ ...fine, plain: refused, cluster: refused }], { colours: false });
  expect(text).toMatch(/^fine +1\.0 +–$/m);
});

test('a different answer from the cluster is reported with both answers', () => {
  const client = { ...fine, cluster: answers({ transfer: lost }) };
  expect(differencesOf(client, [])).toEqual([
    {
      client: 'fine',
      check: 'transfer',
      statement: 'SELECT 1',
      plain: '1',
      cluster: 'error 2013',
      known: null,
    },
  ]);
  expect(renderMatrix([client], { colours: false })).toMatch(/✗$/m);
});

test('an answer that is missing on one side is a difference', () => {
  const client = { ...fine, cluster: answers({ rows: [] }) };
  expect(differencesOf(client)).toMatchObject([{ check: 'rows', plain: '1', cluster: '' }]);
});

test('a known difference shows its reason, and applies only to its own check', () => {
  const client = { ...fine, cluster: answers({ transfer: lost, rows: lost }) };
  expect(differencesOf(client, known).map((one) => one.known?.reason)).toEqual([
    undefined,
    'sessions move',
  ]);
  const text = renderMatrix([{ ...fine, cluster: answers({ transfer: lost }) }], {
    colours: false,
    known,
  });
  expect(text).toMatch(/\(✓\)$/m);
  expect(text).toContain('(✓) transfer: sessions move');
});
