import type { StateFile } from '../../../base/state-file.ts';
import type { ServerExaminer } from '../../../mysql-bridge/consistency/repair/server-examiner.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { MysqldHost } from './mysqld-host.ts';
import { crashIn } from './server-ailments.ts';

const trialMs = 4000;
const readMs = 100;
const connection = 7;

/** Examines a server that has one table. It leaves out the SQL, and the real trial server. */
export function simExaminer(
  { clock }: SimProcess,
  mysqld: MysqldHost,
  file: StateFile,
): ServerExaminer {
  const { ailments } = mysqld;
  return {
    file,
    setup: ailments.host === 'wrong-option' ? 'changed' : 'usual',
    hasComplained: () => Promise.resolve(mysqld.isReady && ailments.files === 'table-lost'),
    lostLog: () => Promise.resolve(null),
    hostFault: async (signal) => {
      await clock.delay(trialMs, { signal });
      // The trial needs little memory, and has no data that an option could contradict.
      return ailments.host === 'host-broken' ? 'no server starts' : null;
    },
    openReader: async (signal) => ({
      connection,
      tables: () => Promise.resolve([{ schema: 'app', name: 'archive', createdAt: '' }]),
      read: async (_, depth) => {
        await clock.delay(readMs, { signal });
        if (ailments.files === 'page-zeroed' && depth !== 'open')
          mysqld.fail(crashIn('SELECT * FROM archive', connection));
        if (!mysqld.isReady) throw new Error('Lost connection');
        return ailments.files === 'table-lost' ? 'error 1812: Tablespace is missing' : null;
      },
    }),
  };
}
