import type { Day } from '../day.ts';
import { accountDays } from './accounts.ts';
import { coldCacheDay } from './cold-cache.ts';
import { diskDays } from './disks.ts';
import { hostDays } from './hosts.ts';
import { loadDays } from './load.ts';
import { lostHostDays } from './lost-hosts.ts';
import { maintenanceDays } from './maintenance.ts';
import { networkDays } from './network.ts';
import { statementDays } from './statements.ts';

export const allDays: readonly Day[] = [
  ...accountDays,
  ...maintenanceDays,
  ...loadDays,
  ...statementDays,
  ...networkDays,
  ...hostDays,
  ...lostHostDays,
  ...diskDays,
  coldCacheDay,
];
