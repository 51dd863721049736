import { expect, test } from 'vitest';
import { evaluateDataSources } from '../../../cli/doctor/evaluate-members.ts';
import {
  canClone,
  canGiveData,
} from '../../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import { versionsNeeded } from '../../../node/cluster/data-sources.ts';

test.for([
  ['9.7.4', '9.7.4', 'a clone'],
  ['9.7.4', '9.7.10', 'a clone'],
  ['9.7.4', '9.7.3', 'nothing'],
  ['9.7.4', '8.4.9', 'nothing'],
  ['9.7.4', '10.0.0', 'nothing'],
  ['8.0.33', '8.0.33', 'a clone'],
  ['8.0.33', '8.0.40', 'a snapshot'],
  ['8.0.37', '8.0.40', 'a clone'],
  ['8.0.28', '8.0.33', 'nothing'],
  ['', '8.0.33', 'nothing'],
] as const)('MySQL %s gives to %s: %s', ([from, to, what]) => {
  expect(canGiveData(from, to)).toBe(what !== 'nothing');
  expect(canClone(from, to)).toBe(what === 'a clone');
});

test.for([
  ['8.0.40', ['8.0.33'], false, null],
  ['8.4.2', ['8.4.5', '8.4.2'], false, null],
  ['8.4.2', ['8.4.5'], true, null],
  ['9.7.4', ['8.4.5'], true, null],
  ['8.4.2', ['8.4.6', '8.4.5', '8.4.5'], false, 'MySQL 8.4.5 or a later 8.4'],
  ['9.7.4', ['8.4.5'], false, 'MySQL 8.4.5 or a later 8.4'],
  ['8.0.40', ['8.4.5'], true, 'MySQL 8.4.5 or a later 8.4'],
  ['8.0.40', ['8.0.26'], false, 'MySQL 8.0.26 to 8.0.28'],
] as const)(
  'a new %s beside %j, with a whole log (%s), needs instead: %s',
  ([version, servers, isLogWhole, needed]) => {
    const sources = { primary: servers[0], servers: [...servers], isLogWhole };

    expect(versionsNeeded(version, sources)).toBe(needed);
    expect(evaluateDataSources(version, sources)).toMatchObject(
      needed === null ? [] : [{ verdict: 'failed', advice: expect.stringContaining(needed) }],
    );
  },
);
