import { programPath } from '../../../base/program-path.ts';
import type { ClientWorkload } from '../load/client-workload.ts';
import { bank } from './bank.ts';
import { listAppend } from './list-append.ts';
import { prefix } from './prefix.ts';
import { register } from './register.ts';
import { set } from './set.ts';

/** The workloads of `binraft fault-test`. They need nothing outside their schema. */
export const standardWorkloads: readonly ClientWorkload[] = [
  set,
  register,
  listAppend,
  bank,
  prefix,
];

export const standardClientProgram: string = programPath(import.meta.url, './client-process');
