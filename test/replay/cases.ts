import { accountCases } from './cases/accounts.ts';
import { definitionCases } from './cases/definitions.ts';
import { foreignKeyCases } from './cases/foreign-keys.ts';
import { keylessCases } from './cases/keyless.ts';
import { programCases } from './cases/programs.ts';
import { timeZoneCases } from './cases/time-zones.ts';
import { valueCases } from './cases/values.ts';
import type { ReplayCase } from './replay-case.ts';

export const casesBySubject: Readonly<Record<string, readonly ReplayCase[]>> = {
  'Foreign keys': foreignKeyCases,
  'Tables without a primary key': keylessCases,
  'Time zones': timeZoneCases,
  'Values and settings': valueCases,
  'Triggers, functions and savepoints': programCases,
  DDL: definitionCases,
  Accounts: accountCases,
};

export const replayCases: readonly ReplayCase[] = Object.values(casesBySubject).flat();
