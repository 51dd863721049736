import { expect, test } from 'vitest';
import type { CheckReport } from '../../../../mysql-bridge/consistency/compare/check-report.ts';
import {
  scopeOf,
  wholeScope,
} from '../../../../mysql-bridge/consistency/compare/core/statement-scope.ts';
import {
  gatherDisputes,
  supportsRepair,
  updateDisputes,
} from '../../../../mysql-bridge/consistency/verify/disputes.ts';
import { mergeRuns } from '../../../../mysql-bridge/consistency/verify/statement-log.ts';
import type {
  Dispute,
  VerifiedPeer,
} from '../../../../mysql-bridge/consistency/verify/verification-status.ts';

const explained: Dispute = { name: 'shop.a', detail: '', odd: ['n2', 'n3'], ruling: 'explained' };
const contested: Dispute = { ...explained, name: 'shop.b', ruling: 'contested' };

/** The disputes that n2 inherits from n1 when it becomes the primary. */
function inherited(disputes: readonly Dispute[]): readonly string[] {
  const former = { id: 'n1', reported: { verification: { disputes, reseed: null } } };
  return gatherDisputes([], 'n2', [former as unknown as VerifiedPeer]).map(
    ({ name, odd }) => `${name} on ${odd}`,
  );
}

test('a difference from a statement is inherited if another dispute has kept it from a repair', () => {
  expect(inherited([explained])).toEqual([]);
  expect(inherited([contested, explained])).toEqual(['shop.b on n1', 'shop.a on n1']);
});

test.for([
  [contested, 'contested'],
  [{ ...contested, ruling: 'tied' }, 'contested'],
  [{ ...contested, odd: ['n3'] }, 'contested'],
  [{ ...contested, isInDoubt: true }, 'tied'],
] as const)('a change of the primary leaves %j %s', ([dispute, ruling]) => {
  const former = { id: 'n1', reported: { verification: { disputes: [dispute], reseed: null } } };
  const peers = [former, { id: 'n3', reported: null }] as unknown as VerifiedPeer[];

  expect(gatherDisputes([], 'n2', peers)).toMatchObject([{ ruling }]);
});

test.for([
  ['only in computed columns', true],
  ['in other columns too', false],
] as const)(
  'a table that a later statement names differs %s: repair is %s',
  ([, isOnlyComputed]) => {
    const statements = {
      first: 5,
      last: 5,
      count: 1,
      scope: wholeScope,
      effects: [],
      hasDecision: false,
      seenMs: 0,
    };
    const nodes = ['n1', 'n2', 'n3'];
    const differences = [{ ...explained, kind: 'table', what: 'rows', keys: null, isOnlyComputed }];
    const round = {
      report: { primary: 'n1', nodes, differences, notCompared: [] } as unknown as CheckReport,
      covers: () => true,
      statements,
      later: [{ ...statements, first: 9, last: 9 }],
      retried: new Map(nodes.map((id) => [id, null])),
    };
    expect(updateDisputes([explained], round)).toEqual([explained]);
    expect(supportsRepair([explained], round)).toBe(isOnlyComputed);
  },
);

test.for([
  ['tied', 3, 'outvoted'],
  ['tied', 5, 'tied'],
  ['contested', 3, 'contested'],
] as const)(
  'a %s difference of a stopped replica, on which two of %i servers agree, is %s',
  ([ruling, serverCount, expected]) => {
    const report = { primary: 'n1', nodes: ['n1', 'n2'], differences: [], notCompared: [] };
    const round = {
      report: report as unknown as CheckReport,
      covers: () => true,
      statements: null,
      later: [],
      retried: new Map(Array.from({ length: serverCount }, (_, at) => [`n${at + 1}`, null])),
    };

    expect(updateDisputes([{ ...explained, odd: ['n3'], ruling }], round)).toMatchObject([
      { odd: ['n3'], ruling: expected },
    ]);
  },
);

test.for([
  [["CREATE USER 'v-1'@'%'", "GRANT reader TO 'v-1'@'%'", "DROP USER 'v-0'@'%'"], true],
  [['DROP ROLE reader'], true],
  [['CREATE TABLE visit (user INT, KEY (user))'], true],
  [['CREATE USER other', "GRANT reader TO 'dev'@'10.%'"], false],
  [['DROP USER other', 'RENAME USER reader TO writer'], false],
  [['DROP PROCEDURE shop.refund'], false],
  [['CREATE USER other', 'flush privileges', 'DROP USER other', 'FLUSH PRIVILEGES'], true],
  [["GRANT reader TO 'dev'@'10.%'", 'FLUSH PRIVILEGES'], false],
  [['CREATE PROCEDURE shop.reload() FLUSH PRIVILEGES'], false],
] as const)('before %j, a difference in an account counts: %s', ([texts, counts]) => {
  const nodes = ['n1', 'n2', 'n3'];
  const differences = [{ name: 'dev@10.%', kind: 'account', what: 'definition', odd: ['n3'] }];
  const later = texts.map((text, at) => {
    const scope = scopeOf({ schema: '', text, hasUndecoded: false, isCut: false });
    const index = 9 + at;
    return {
      first: index,
      last: index,
      count: 1,
      scope,
      effects: [],
      hasDecision: false,
      seenMs: 0,
    };
  });
  const round = {
    report: { primary: 'n1', nodes, differences, notCompared: [] } as unknown as CheckReport,
    covers: () => true,
    statements: null,
    later,
    retried: new Map(nodes.map((id) => [id, null])),
  };
  const merged = { ...round, later: [mergeRuns(later) ?? expect.unreachable()] };
  const hasReload = texts.some((text) => text === 'FLUSH PRIVILEGES');

  expect(updateDisputes([], round).map(({ name }) => name)).toEqual(counts ? ['dev@10.%'] : []);
  // Merged with a reload, the statements no longer say which accounts they name.
  expect(updateDisputes([], merged)).toHaveLength(counts && !hasReload ? 1 : 0);
});
