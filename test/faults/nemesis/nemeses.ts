import { deposed } from '../../../cli/fault-test/nemesis/deposed.ts';
import type { Nemesis } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { partition } from '../../../cli/fault-test/nemesis/network.ts';
import { kill, pause, terminate } from '../../../cli/fault-test/nemesis/processes.ts';
import { emptyDataDirectory } from '../site/cluster-files.ts';
import type { FaultSite } from '../site.ts';
import { aimedNemeses } from './aimed.ts';
import { clock } from './clock.ts';
import { disk, holdLog } from './disk.ts';
import { delays, loss, sessions } from './links.ts';
import { membership } from './membership.ts';
import { operators } from './operators.ts';
import { keyless, people } from './people.ts';
import { replace } from './replace.ts';
import { sql } from './sql.ts';
import { transfer } from './transfer.ts';

/** The implementation of each nemesis in `catalogue.ts`. */
export const nemeses: Readonly<Record<string, Nemesis<FaultSite>>> = {
  partition,
  loss,
  delay: delays,
  sessions,
  kill,
  terminate,
  pause,
  lag: pause,
  transfer,
  membership,
  replace,
  sql,
  people,
  keyless,
  operators,
  disk,
  clock,
  deposed: deposed({ empty: emptyDataDirectory, holdLog }),
  ...aimedNemeses,
};
