import { describe } from 'vitest';
import { basePortOf } from '../support/cluster-ports.ts';
import { releases } from '../support/released-data.ts';
import { missedChangeTests } from './missed-changes.ts';
import { otherHistoryTests } from './other-history.ts';
import { shortSessionTests } from './short-sessions.ts';
import { testUpgradeFrom } from './upgrade-tests.ts';

describe.each(Object.values(releases).filter(({ version }) => version >= '0.2.0'))(
  'release $version',
  (release) => {
    testUpgradeFrom(release, basePortOf('released-upgrade'));
  },
);

describe('a second founding under the id of a running cluster', () => {
  otherHistoryTests(basePortOf('released-upgrade'));
});

describe('a node that has missed a change', () => {
  missedChangeTests(basePortOf('released-upgrade'));
});

describe('short sessions beside a node of version 0.6.0', () => {
  shortSessionTests(basePortOf('released-upgrade'));
});
