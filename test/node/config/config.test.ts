import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fineSpanText } from '../../../base/span-text.ts';
import { renderTable } from '../../../cli/text/table.ts';
import {
  clusterFingerprint,
  configOf,
  initialMembersFingerprint,
  parseNodeConfig,
} from '../../../node/config/config.ts';
import { proxyWorkersOf } from '../../../node/config/config-schema.ts';

const member = {
  id: 'n1',
  host: '127.0.0.1',
  raftPort: 1,
  adminPort: 2,
  forwardReadWritePort: 3,
  forwardReadOnlyPort: 4,
};
const valid = {
  clusterId: '12345678',
  members: [member],
  node: 'n1',
  dataDirectory: '.',
  listen: { readWritePort: 5, readOnlyPort: 6, binlogPort: 7 },
  mysql: { port: 8, adminPort: 9 },
  accounts: { clusterSecretFile: 'secret' },
};

test('all faults are reported at once, each with its path, its value and what is allowed', () => {
  const faults = parseNodeConfig({ ...valid, reads: 'maybe', clusterId: 'x', surplus: 1 });
  expect(faults).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ path: 'reads', was: '"maybe"' }),
      {
        path: 'clusterId',
        was: '"x"',
        allowed: '8 to 64 letters, digits and dashes',
      },
    ]),
  );
  expect(JSON.stringify(faults)).toContain('surplus');
});

test('an invalid field of one member does not hide conflicts between members', () => {
  const members = [member, { ...member, id: 'n2', raftPort: 'x' }, { ...member, host: 'http://a' }];
  expect(parseNodeConfig({ ...valid, members })).toEqual([
    expect.objectContaining({ path: 'members.1.raftPort', was: '"x"' }),
    {
      path: 'members.2.host',
      was: '"http://a"',
      allowed: 'an IP address or a host name, without http://, port or brackets',
    },
    { path: 'members.2.id', was: '"n1"', allowed: 'must differ from members.0.id' },
    {
      path: 'members.1.adminPort',
      was: '2',
      allowed: 'must differ from members.0.adminPort: both are 127.0.0.1:2',
    },
    expect.objectContaining({ path: 'members.1.forwardReadWritePort' }),
    expect.objectContaining({ path: 'members.1.forwardReadOnlyPort' }),
  ]);
});

test('any input gives a list of faults, and never an exception', async () => {
  await fc.assert(
    fc.property(fc.anything(), (input) => {
      expect(Array.isArray(parseNodeConfig(input))).toBe(true);
    }),
  );
});

test('the fingerprint covers the cluster-wide settings, and no per-node ones', () => {
  const fingerprint = (change: object): string => {
    const config = parseNodeConfig({ ...valid, ...change });
    if (!('clusterId' in config)) throw new Error(JSON.stringify(config));
    return clusterFingerprint(config);
  };
  expect(fingerprint({ dataDirectory: '/elsewhere' })).toBe(fingerprint({}));
  expect(fingerprint({ reads: 'lease' })).not.toBe(fingerprint({}));
  expect(fingerprint({ timings: { tickMs: 30 } })).not.toBe(fingerprint({}));
});

test('members that differ do not change the fingerprint of the settings: they may be changed while nodes run', () => {
  const fingerprints = (change: object): readonly [string, string] => {
    const config = parseNodeConfig({ ...valid, ...change });
    if (!('clusterId' in config)) throw new Error(JSON.stringify(config));
    return [clusterFingerprint(config), initialMembersFingerprint(config)];
  };
  const [settings, members] = fingerprints({});
  const [sameSettings, otherMembers] = fingerprints({ members: [{ ...member, raftPort: 11 }] });

  expect(sameSettings).toBe(settings);
  expect(otherMembers).not.toBe(members);
});

test('half of the processors carry client traffic, as far as the memory allows', () => {
  const gibibyte = 1024 ** 3;
  const byProcessors = [1, 2, 4, 7, 64, 256].map((count) => proxyWorkersOf(count, 64 * gibibyte));
  expect(byProcessors).toEqual([1, 1, 2, 3, 32, 64]);
  expect([0.25, 2, 8].map((size) => proxyWorkersOf(64, size * gibibyte))).toEqual([1, 4, 16]);
});

test('a table lines up, with numbers to the right and no colours unless asked for', () => {
  const rows = [
    ['n1', '5'],
    [{ text: 'n10', style: 'green' as const }, '1200'],
  ];
  expect(renderTable(['node', 'term'], rows, { colours: false })).toBe(
    ['node  term', 'n1       5', 'n10   1200'].join('\n'),
  );
});

test('a duration is one number and one unit', () => {
  expect([850, 12_000, 180_000, 18_000_000, 200_000_000].map(fineSpanText)).toEqual([
    '850 ms',
    '12 s',
    '3 min',
    '5 h',
    '2 d',
  ]);
});

test('the audit log is off by default, and its file is relative to node.yaml', () => {
  const auditOf = (audit?: object): unknown =>
    configOf({ ...valid, audit }, '/etc/binraft/node.yaml').audit;
  expect(auditOf()).toBeNull();
  expect(auditOf({})).toEqual({ to: 'file', file: null, maxMiB: 1024, everyStatementOf: [] });
  expect(auditOf({ file: 'logs/audit.log' })).toMatchObject({
    file: '/etc/binraft/logs/audit.log',
  });
  expect(() => auditOf({ to: 'journal', file: 'audit.log' })).toThrow('audit.file: is "audit.log"');
});
