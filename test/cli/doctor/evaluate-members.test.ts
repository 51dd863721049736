import { expect, test } from 'vitest';
import type { PortAnswer } from '../../../base/dial-port.ts';
import {
  evaluateMember,
  evaluateOwnName,
  type MemberFacts,
  type MemberSelfReport,
  type OwnHostFacts,
} from '../../../cli/doctor/evaluate-members.ts';

const ports = [7104, 7105, 7108, 7109];
const own: OwnHostFacts = { programVersion: '1.2.3', mysqlVersion: '9.7.4', isRunning: true };
const words: MemberSelfReport = {
  programVersion: '1.2.3',
  mysqlVersion: '9.7.4',
  here: answers({}),
  clockAheadMs: 40,
};
const good: MemberFacts = {
  id: 'n2',
  resolved: { host: 'db2', addresses: ['10.0.0.2'] },
  there: answers({}),
  said: words,
};

function answers(others: Readonly<Record<number, PortAnswer['kind']>>): readonly PortAnswer[] {
  return ports.map((port) => {
    const kind = others[port] ?? 'open';
    return { port, kind, reason: kind === 'open' ? '' : `it is ${kind}` };
  });
}

function all(kind: PortAnswer['kind']): readonly PortAnswer[] {
  return answers(Object.fromEntries(ports.map((port) => [port, kind])));
}

function verdicts(
  facts: Partial<MemberFacts>,
  self: Partial<OwnHostFacts> = {},
): readonly string[] {
  return evaluateMember({ ...good, ...facts }, { ...own, ...self }).map(
    ({ check, verdict, found }) => `${check}: ${verdict}: ${found}`,
  );
}

test('two nodes that reach each other are ok', () => {
  expect(verdicts({})).toEqual([
    'to n2: ok: all 4 ports answer',
    'from n2: ok: all 4 ports answer',
    'clock of n2: ok: the same',
    'version of n2: ok: binraft 1.2.3, MySQL 9.7.4',
  ]);
});

test('a firewall is distinguished from a stopped node, in both directions', () => {
  expect(verdicts({ there: all('closed') })).toEqual([
    'to n2: warning: db2 is up, but no node is running there',
  ]);
  expect(verdicts({ there: all('silent') })).toEqual([
    'to n2: failed: silent: 7104, 7105, 7108, 7109',
  ]);
  expect(verdicts({ there: answers({ 7108: 'silent', 7109: 'closed' }) })[0]).toBe(
    'to n2: failed: silent: 7108',
  );
  expect(verdicts({ there: answers({ 7109: 'closed' }) })[0]).toBe('to n2: failed: closed: 7109');
  const back = (here: readonly PortAnswer[], isRunning: boolean): string | undefined =>
    verdicts({ said: { ...words, here } }, { isRunning })[1];
  expect(back(answers({ 7104: 'silent' }), false)).toBe('from n2: failed: silent: 7104');
  expect(back(all('closed'), true)).toBe('from n2: failed: closed: 7104, 7105, 7108, 7109');
  expect(back(all('closed'), false)).toBe('from n2: ok: this host answers');
});

test('a member that is older than 0.7.0 fails the check, because no node starts beside it', () => {
  expect(verdicts({ said: { ...words, programVersion: '0.6.0' } })[3]).toBe(
    'version of n2: failed: binraft 0.6.0, MySQL 9.7.4',
  );
});

test('a member may report neither ports nor clock', () => {
  const said = { ...words, here: null, clockAheadMs: null };
  expect(verdicts({ said })).toEqual([
    'to n2: ok: all 4 ports answer',
    'version of n2: ok: binraft 1.2.3, MySQL 9.7.4',
  ]);
});

test('clock skew, different versions and a different secret are reported', () => {
  expect(verdicts({ said: { ...words, clockAheadMs: -1500 } })[2]).toBe(
    'clock of n2: warning: 1.5 s behind',
  );
  expect(verdicts({}, { mysqlVersion: '8.4.1' })[3]).toMatch(/^version of n2: warning/);
  expect(verdicts({}, { mysqlVersion: null })[3]).toMatch(/^version of n2: ok/);
  expect(verdicts({ said: { fault: 'self-signed certificate' } })[1]).toBe(
    'from n2: failed: no answer',
  );
  expect(verdicts({ resolved: { host: 'db2', fault: 'ENOTFOUND db2' } })).toEqual([
    'to n2: failed: db2 is unknown',
  ]);
});

test("a host's own name must resolve to it, at an address that others can reach", () => {
  const addresses = ['10.0.0.1', '127.0.0.1'];
  const evaluate = (host: string, address: string, listenHost = '0.0.0.0'): string =>
    evaluateOwnName({ host, addresses: [address] }, { own: addresses, listenHost }).verdict;
  expect(evaluate('10.0.0.1', '10.0.0.1')).toBe('ok');
  expect(evaluate('db1', '10.0.0.1')).toBe('ok');
  expect(evaluate('127.0.0.1', '127.0.0.1')).toBe('ok');
  expect(evaluate('db1', '127.0.1.1')).toBe('ok');
  expect(evaluate('db1', '127.0.1.1', 'db1')).toBe('failed');
  expect(evaluate('10.0.0.9', '10.0.0.9')).toBe('warning');
  expect(
    evaluateOwnName({ host: 'db1', fault: 'ENOTFOUND' }, { own: addresses, listenHost: 'db1' })
      .verdict,
  ).toBe('failed');
});

test('a witness without MySQL does not count as a version mismatch', () => {
  expect(verdicts({ said: { ...words, mysqlVersion: '' } }).at(-1)).toMatch(/^version of n2: ok/);
  expect(verdicts({}, { mysqlVersion: '' }).at(-1)).toMatch(/^version of n2: ok/);
});
