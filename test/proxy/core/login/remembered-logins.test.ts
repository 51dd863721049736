import { expect, test } from 'vitest';
import { utf8 } from '../../../../base/bytes.ts';
import {
  RememberedLogins,
  rememberedLoginsMax,
  rememberedMs,
} from '../../../../proxy/core/login/remembered-logins.ts';

const client = { address: '10.0.0.5', hasTls: false, collation: 255, name: utf8('app') };
const moment = { version: 7, atMs: 1000 };

test('a login is recalled only for the same client, the same version and a short time', () => {
  const logins = new RememberedLogins<string>();
  logins.remember(client, moment, 'known');
  const others = [
    { address: '10.0.0.6' },
    { hasTls: true },
    { collation: 8 },
    { name: utf8('App') },
  ];
  for (const other of others) expect(logins.recall({ ...client, ...other }, moment)).toBeNull();
  expect(logins.recall(client, { ...moment, version: 8 })).toBeNull();
  expect(logins.recall(client, { ...moment, atMs: moment.atMs + rememberedMs })).toBeNull();
  expect(logins.recall(client, { ...moment, atMs: moment.atMs + rememberedMs - 1 })).toBe('known');
});

test('the oldest logins give way at the maximum, and void ones at the next login', () => {
  const logins = new RememberedLogins<number>();
  const named = (number: number) => ({ ...client, name: utf8(`user${number}`) });
  for (let at = 0; at <= rememberedLoginsMax; at += 1) logins.remember(named(at), moment, at);
  expect(logins.size).toBe(rememberedLoginsMax);
  expect([0, 1].map((number) => logins.recall(named(number), moment))).toEqual([null, 1]);
  logins.remember(client, { ...moment, version: 8 }, 0);
  expect(logins.size).toBe(1);
});
