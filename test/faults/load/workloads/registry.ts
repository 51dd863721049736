import type { ClientWorkload } from '../../../../fault-test/load/client-workload.ts';
import type { WorkloadName } from '../../../../fault-test/load/load.ts';
import { accounts } from './accounts.ts';
import { bank } from '../../../../fault-test/workloads/bank.ts';
import { ddl } from './ddl.ts';
import { fresh } from './fresh.ts';
import { large } from './large.ts';
import { listAppend, listAppendRepeatableRead } from '../../../../fault-test/workloads/list-append.ts';
import { once } from './once.ts';
import { prefix } from '../../../../fault-test/workloads/prefix.ts';
import { register } from '../../../../fault-test/workloads/register.ts';
import { set } from '../../../../fault-test/workloads/set.ts';
import { unknown } from './unknown.ts';

const workloads: Readonly<Record<WorkloadName, ClientWorkload>> = {
  register,
  'list-append': listAppend,
  'list-append-rr': listAppendRepeatableRead,
  bank,
  set,
  prefix,
  fresh,
  ddl,
  accounts,
  large,
  unknown,
  once,
};

export function workloadNamed(name: WorkloadName): ClientWorkload {
  return workloads[name];
}
