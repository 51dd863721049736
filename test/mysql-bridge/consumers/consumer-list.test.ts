import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import {
  type AdmittedAccount,
  type OpenAccess,
  unconfirmedMsMax,
} from '../../../mysql-bridge/consumers/consumer-access.ts';
import { ConsumerList, type ConsumerLogin } from '../../../mysql-bridge/consumers/consumer-list.ts';
import { parseGrants } from '../../../mysql-bridge/consumers/grants.ts';
import { StreamAccess } from '../../../node/changes/grpc/stream-access.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const binlog = { kind: 'file', user: 'binlog', password: 'secret' } as const;

function accessTo(...objects: readonly string[]): OpenAccess {
  const lines = objects.map((object) => `GRANT SELECT ON ${object} TO \`u\`@\`%\``);
  const grants = parseGrants(['GRANT REPLICATION SLAVE ON *.* TO `u`@`%`', ...lines]);
  return { kind: 'open', ...grants, credentials: ['digest'], isLowerCase: true };
}

function admitted(access: OpenAccess): AdmittedAccount {
  return { kind: 'admitted', identity: { user: 'u', host: '%', roles: [] }, access };
}

function connect(list: ConsumerList, login: ConsumerLogin): void {
  list.add({ port: 'binlog', login, client: '', isSecure: true, activity: () => '', end() {} });
}

test('without word from a primary, only the accounts of password files stay', async () => {
  const clock = new FakeClock();
  const list = new ConsumerList(clock, silentLogger);
  connect(list, admitted(accessTo()));
  connect(list, binlog);
  clock.advance(unconfirmedMsMax);
  await list.review(async () => [accessTo()]);
  clock.advance(unconfirmedMsMax);
  list.sweep([binlog]);
  expect(list.listed).toHaveLength(2);

  clock.advance(1);
  list.sweep([binlog]);

  expect(list.listed).toMatchObject([{ user: 'binlog' }]);
});

test('an answer does not count for a consumer that logged in after the question', async () => {
  const list = new ConsumerList(new FakeClock(), silentLogger);
  connect(list, admitted(accessTo()));
  const review = list.review(async () => [{ kind: 'locked' }]);
  connect(list, admitted(accessTo()));
  await review;
  expect(list.listed).toMatchObject([{ id: 2 }]);
});

test.each([
  [['Shop.Orders'], ['`shop`.`orders`'], []],
  [['shop'], ['`shop`.`orders`'], ['CHANGES_ACCESS_DENIED']],
  [['Shop.Orders'], ['`pay`.*'], ['CHANGES_ACCESS_DENIED']],
  [['shop'], ['*.*'], []],
  [[], ['*.*'], ['CHANGES_UNAVAILABLE']],
])('a gRPC stream of %j whose SELECT on shop becomes %j ends with %j', (tables, now, codes) => {
  const clock = new FakeClock();
  const ends: string[] = [];
  const login = admitted(accessTo('`shop`.*'));
  using access = new StreamAccess({ login, tables, end: ({ code }) => ends.push(code), clock });
  access.confirm(accessTo(...now));
  expect(ends.splice(0)).toEqual(codes);
  clock.advance(unconfirmedMsMax);
  expect(ends, 'its node hangs').toEqual(['CHANGES_UNAVAILABLE']);
});
