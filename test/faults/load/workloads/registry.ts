import { programPath } from '../../../../base/program-path.ts';
import type { ClientWorkload } from '../../../../cli/fault-test/load/client-workload.ts';
import { bank } from '../../../../cli/fault-test/workloads/bank.ts';
import { listAppend, listAppendAt } from '../../../../cli/fault-test/workloads/list-append.ts';
import { prefix } from '../../../../cli/fault-test/workloads/prefix.ts';
import { register } from '../../../../cli/fault-test/workloads/register.ts';
import { set } from '../../../../cli/fault-test/workloads/set.ts';
import { accounts } from './accounts.ts';
import { ddl } from './ddl.ts';
import { fresh } from './fresh.ts';
import { large } from './large.ts';
import { once } from './once.ts';
import { unknown } from './unknown.ts';

/** REPEATABLE READ, the server's default, may show only the anomalies of one plain server. */
export const listAppendRepeatableRead: ClientWorkload = listAppendAt(
  'list-append-rr',
  'REPEATABLE READ',
  { consistency: 'repeatable-read' },
);

export const allWorkloads: readonly ClientWorkload[] = [
  register,
  listAppend,
  listAppendRepeatableRead,
  bank,
  set,
  prefix,
  fresh,
  ddl,
  accounts,
  large,
  unknown,
  once,
];
export const workloadNames: readonly string[] = allWorkloads.map(({ name }) => name);

export const allWorkloadsProgram: string = programPath(import.meta.url, '../client-process');
