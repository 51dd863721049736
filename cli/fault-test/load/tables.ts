import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf, OperationalError } from '../../../base/errors.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { Random } from '../../../base/random.ts';
import { SeededRandom } from '../../../base/random.ts';
import type { StatementRetry } from '../../scratch/scratch-schema.ts';
import { createSchema, runStatements, schemaExists } from '../../scratch/scratch-schema.ts';
import type { ClientWorkload, SessionKind } from './client-workload.ts';
import type { FinalRead, LoadSite } from './load.ts';
import { targetOf } from './load.ts';
import { WorkloadSession } from './workload-session.ts';

// A replica may lag, and a load balancer may hide it. The table `ready` is created last, so a
// read-only session that can read it also sees the other tables with their first rows.

const readyQuery = 'SELECT 1 FROM ready';
const replicaTimeoutMs = scaledDeadline(60_000);

/** Creates the schema with the tables of all workloads. The caller drops it. */
export async function createTables(
  site: LoadSite,
  workloads: readonly ClientWorkload[],
  retry: StatementRetry,
): Promise<void> {
  const statements = workloads.flatMap(({ schema }) => schema);
  await createSchema(targetOf(site), site.schema, statements, retry);
}

/** Creates the table `ready`, and waits until a read-only port shows it. */
export async function publishTables(
  site: LoadSite,
  retry: StatementRetry & { readonly signal: AbortSignal },
): Promise<void> {
  const create = 'CREATE TABLE IF NOT EXISTS ready (mark BIGINT PRIMARY KEY)';
  await runStatements(
    targetOf(site),
    [`USE ${quoteName(site.schema)}`, create, 'REPLACE INTO ready VALUES (1)'],
    retry,
  );
  const addresses = site.endpoints['read-only'];
  if (addresses.length === 0) return;
  await runStatements({ ...site.login, addresses }, [], retry);
  const kind = { port: 'read-only', setup: [], statementTimeoutMs: replicaTimeoutMs } as const;
  using session = sessionOn(site, kind, new SeededRandom(1));
  const timeout = AbortSignal.timeout(replicaTimeoutMs);
  await session.ready(AbortSignal.any([retry.signal, timeout]));
  if (!timeout.aborted) return;
  const message = `no read-only port showed the schema ${site.schema} within ${replicaTimeoutMs / 1000} s; check --read-only, and the lag in \`binraft status\``;
  throw new OperationalError('TARGET_UNREACHABLE', message);
}

/** Waits until the primary answers, and finds out whether it still has the tables. */
export async function findTables(site: LoadSite, retry: StatementRetry): Promise<FinalRead> {
  try {
    if (await schemaExists(targetOf(site), site.schema, retry, ['ready']))
      return { kind: 'complete' };
    return { kind: 'schema-lost', reason: `the primary lacks ${site.schema} or its tables` };
  } catch (thrown) {
    return { kind: 'incomplete', reason: messageOf(thrown) };
  }
}

export function sessionOn(
  site: LoadSite,
  kind: Pick<SessionKind, 'port' | 'account' | 'setup' | 'statementTimeoutMs'>,
  random: Random,
): WorkloadSession {
  return new WorkloadSession({
    endpoints: site.endpoints[kind.port],
    login: { ...site.login, ...kind.account },
    schema: site.schema,
    setup: kind.port === 'read-only' ? [readyQuery, ...kind.setup] : kind.setup,
    statementTimeoutMs: kind.statementTimeoutMs,
    random,
  });
}
