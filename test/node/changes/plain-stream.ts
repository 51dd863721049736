import { SystemClock } from '../../../base/clock.ts';
import type { ChangeBatch } from '../../../node/changes/batcher.ts';
import {
  type ClusterAccess,
  type ConsumerRequest,
  streamChanges,
} from '../../../node/changes/change-stream.ts';
import type { NodePorts } from '../../../node/changes/node-turns.ts';
import type { TestMySql } from '../../support/mysql-server.ts';

/** The same port several times, because a stream pauses after it has tried all nodes. */
export function portsOf(mysql: TestMySql, port: number = mysql.server.port): NodePorts {
  const nodes = Array.from(
    { length: 5 },
    () => ({ kind: 'tcp', host: '127.0.0.1', port }) as const,
  );
  return { account: mysql.account, endpoints: () => Promise.resolve(nodes) };
}

/** The change stream of one plain server, up to what it has committed now. */
export function plainStream(
  mysql: TestMySql,
  request: Partial<ConsumerRequest>,
  access: Partial<ClusterAccess> = {},
): AsyncGenerator<ChangeBatch, void> {
  const usual = { cursor: '', wantsCopy: false, tables: [], name: '', endsWhenCaughtUp: true };
  return streamChanges(
    { ...usual, eventBytesMax: 2 ** 30, isGrouped: false, keepsGoing: false, ...request },
    {
      binlog: portsOf(mysql),
      primary: portsOf(mysql),
      clock: new SystemClock(),
      signal: new AbortController().signal,
      isPatient: false,
      ...access,
    },
  );
}
