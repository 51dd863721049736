import {
  type CompareReply,
  type CompareRequest,
  compareMethod,
  compareRevision,
} from '../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import {
  allMentions,
  mentionTest,
} from '../../../mysql-bridge/consistency/compare/core/mentions.ts';
import { isWanted } from '../../../mysql-bridge/consistency/compare/core/wanted-names.ts';
import { hasPrimaryData } from '../../../mysql-bridge/consistency/repair/core/primary-roles.ts';
import { keptNodes } from '../../../mysql-bridge/consistency/verify/verified-state.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { AdminServerOptions } from '../../../node/admin/admin-server.ts';
import { digestsOf } from '../../support/definition-digests.ts';
import { tables } from '../clients/workloads.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import { simSchema } from '../mysql/sql-text.ts';
import type { MysqldHost } from './mysqld-host.ts';

interface ComparedServer extends Pick<AdminServerOptions, 'comparison' | 'local'> {
  readonly process: SimProcess;
  readonly mysqld: MysqldHost;
}

const requests: readonly string[] = [
  'changed',
  'differs',
  'disputed',
  'flush',
  'prepare',
  'rebuild',
  'record',
  'repair',
  'reseed',
  'verified',
];
const notNow: CompareReply = { fault: { kind: 'moment', message: 'its server is not ready' } };

/**
 * A node's side of a comparison. Requests to act go to the product's code. Definitions come from
 * the engine, and rows are equal except for the server's `DataFlaws`.
 */
export async function compareReply(
  request: CompareRequest,
  server: ComparedServer,
): Promise<CompareReply> {
  const { comparison, local, mysqld, process } = server;
  if (requests.includes(request.name)) return (await comparison?.compare(request)) ?? notNow;
  // Meanwhile a replica catches up, and further statements may arrive.
  if (request.name === 'join') await process.clock.delay(100);
  const { mysql, node, verification } = local.status();
  const { appliedIndex } = mysql;
  const role = hasPrimaryData(mysql.role) ? 'primary' : mysql.role;
  const engine = mysqld.program?.disk.engine;
  if (engine === undefined || !mysqld.isReady || (role !== 'primary' && role !== 'replica'))
    return notNow;
  switch (request.name) {
    case 'begin':
      return {
        answer: {
          role,
          method: compareMethod,
          revision: compareRevision,
          kept: keptNodes(node, verification),
        },
      };
    case 'hold':
    case 'lead':
      return { answer: { gtids: engine.gtids.toString(), index: appliedIndex } };
    case 'join':
      return GtidSet.parse(request.with.gtids).subtract(engine.gtids).isEmpty
        ? { answer: {} }
        : notNow;
    case 'objects': {
      const isMentioned = mentionTest(request.with.mentions ?? allMentions);
      const objects = engine.tables
        .filter(({ name }) => isMentioned(`${simSchema}.${name}`))
        .filter(({ name }) => isWanted(request.with.wanted, { schema: simSchema, name }))
        .map(({ name, comment }) => {
          const digest = `${comment} ${mysqld.flaws.diverged.includes(name)}`;
          return { kind: 'table', schema: simSchema, name, ...digestsOf(digest) } as const;
        });
      return { answer: { objects } };
    }
    case 'indexes':
      return { answer: { reads: [] } };
    case 'nextKey':
      return { answer: { key: null, columns: [], keyTypes: '' } };
    case 'hash': {
      const rows = rowsOf(request.with.table, mysqld).length;
      return { answer: { rows, text: String(rows) } };
    }
    case 'rows': {
      const rows = rowsOf(request.with.table, mysqld).slice(request.with.offset);
      return { answer: { columns: [], rows } };
    }
    default:
      return { answer: {} };
  }
}

function rowsOf({ name }: { readonly name: string }, { flaws }: MysqldHost): readonly string[] {
  return name === tables.bank && !flaws.lacksRow ? ['()'] : [];
}
