import { basePortOf } from '../support/cluster-ports.ts';
import { releases } from '../support/released-data.ts';
import { testUpgradeFrom } from './upgrade-tests.ts';

testUpgradeFrom(releases['0.1.0b'], basePortOf('upgrade') + 30);
