import type { Turn } from '../environment.ts';
import { withSql } from '../sql.ts';
import { PlainServer } from './plain-server.ts';
import { durableSettings, type RunningSystem, requireGlobals } from './system.ts';

/** Starts one MySQL without replication, as the baseline. */
export async function startSingle(turn: Turn): Promise<RunningSystem> {
  const server = await PlainServer.start(turn, { number: 1 });
  const { endpoint } = server;
  return {
    endpoints: [endpoint],
    primary: endpoint,
    writeClientFiles: (directory) => server.writeClientFiles(directory),
    followers: [],
    leaderPids: [server.pid],
    async check() {
      await withSql(endpoint, turn.clock, async (query) => {
        await requireGlobals('single', query, 'VARIABLES', {
          ...durableSettings,
          log_bin: 'ON',
          rpl_semi_sync_source_enabled: 'OFF',
        });
      });
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
