import { expect, test } from 'vitest';
import { memberIssues } from '../../../node/config/member-issues.ts';

const ports = { raftPort: 1, adminPort: 2, forwardReadWritePort: 3, forwardReadOnlyPort: 4 };
const valid = {
  node: 'n1',
  members: [
    { id: 'n1', host: '10.0.0.1', ...ports },
    { id: 'n2', host: '10.0.0.2', ...ports },
    { id: 'n3', host: 'db3.test', ...ports },
  ],
  listen: { host: '10.0.0.1', readWritePort: 5, readOnlyPort: 6, binlogPort: 7 },
  mysql: { port: 8, adminPort: 9 },
};
type Change = (config: typeof valid) => void;

/** Returns the faults of the configuration after a change, as `field: rule`. */
function issuesAfter(change: Change): readonly string[] {
  const config = structuredClone(valid);
  change(config);
  return memberIssues(config).map(({ path, message }) => `${path.join('.')}: ${message}`);
}

/** Changes the member at this index. */
function member(at: number, change: object): Change {
  return ({ members }) => Object.assign(members[at] ?? {}, change);
}

test.each<[string, Change, string]>([
  [
    'with one address',
    member(1, { host: '10.0.0.1' }),
    'members.1.host: must differ from members.0.host, as all ports are those of members.0',
  ],
  [
    'with one name in two spellings',
    member(1, { host: 'DB3.test' }),
    'members.2.host: must differ from members.1.host, as all ports are those of members.1',
  ],
  [
    'with one port of a machine that they share',
    member(1, {
      host: '10.0.0.1',
      raftPort: 11,
      adminPort: 3,
      forwardReadWritePort: 13,
      forwardReadOnlyPort: 14,
    }),
    'members.1.adminPort: must differ from members.0.forwardReadWritePort: both are 10.0.0.1:3',
  ],
  ['with one id', member(2, { id: 'n2' }), 'members.2.id: must differ from members.1.id'],
])('two members %s are refused, and both fields are named', (_, change, issue) => {
  expect(issuesAfter(change)).toEqual([issue]);
});

test.each<[string, Change, string]>([
  [
    'for two purposes',
    ({ listen }) => Object.assign(listen, { binlogPort: 5 }),
    'listen.binlogPort: must differ from listen.readWritePort: both are 10.0.0.1:5',
  ],
  [
    'for other nodes and for clients, on an address that only this node knows',
    ({ listen }) => Object.assign(listen, { host: '::', readOnlyPort: 2 }),
    'listen.readOnlyPort: must differ from members.0.adminPort: both are [::]:2',
  ],
  [
    'for mysqld too, when the node listens on every address',
    ({ listen }) => Object.assign(listen, { host: '0.0.0.0', readOnlyPort: 9 }),
    'mysql.adminPort: must differ from listen.readOnlyPort: both are 127.0.0.1:9',
  ],
])('a node that has one port %s is refused, and both fields are named', (_, change, issue) => {
  expect(issuesAfter(change)).toEqual([issue]);
});

test('equal ports on different addresses are accepted, for mysqld and for members', () => {
  expect(issuesAfter(() => undefined)).toEqual([]);
  expect(issuesAfter(({ mysql }) => Object.assign(mysql, { port: 5 }))).toEqual([]);
  const loopbacks: Change = (config) => {
    config.members = config.members.map((one, at) => ({ ...one, host: `127.0.0.${at + 1}` }));
  };
  expect(issuesAfter(loopbacks)).toEqual([]);
});
