import type { RowDataPacket } from 'mysql2/promise';
import { assert } from '../../base/assert.ts';
import { codeOf } from '../../base/errors.ts';
import { statusDifferences } from '../../cli/fault-test/checks/convergence.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { anyTls } from './cluster-settings.ts';
import { eventually } from './eventually.ts';
import type { WriteHistory } from './workload.ts';

/** The result of checking a finished run. */
export interface Verdict {
  readonly acked: number;
  readonly failed: number;
  readonly unknown: number;
  readonly rows: number;
  /** Every violated promise, in words; empty when all hold. */
  readonly violations: readonly string[];
}

/** The part of a cluster that `verify` uses. */
export interface VerifiedCluster {
  readonly appPassword: string;
  readonly requiresTls?: boolean;
  /** Every node's status, once all have applied everything. */
  settled(): Promise<readonly NodeStatus[]>;
}

const shownMax = 5;

/**
 * Checks an idle cluster: every acknowledged write is present (G3), no unsent or definitely failed
 * write is present (G4), and all nodes have the same rows, GTIDs and log (G2, G5, G8).
 */
export async function verify(
  cluster: VerifiedCluster,
  table: string,
  histories: readonly WriteHistory[],
): Promise<Verdict> {
  const { statuses, contents } = await eventually(async () => {
    const settled = await cluster.settled();
    // This fails if the leader changes meanwhile.
    const rows = await Promise.all(settled.map((status) => rowsOf(cluster, status, table)));
    return { statuses: settled, contents: rows };
  }, 'all nodes can be read');
  const verdict = verifyRows(contents[0] ?? new Set(), histories);
  return { ...verdict, violations: [...verdict.violations, ...differences(statuses, contents)] };
}

/** Compares the ids in one server's table with the outcomes that the writers saw. */
export function verifyRows(ids: ReadonlySet<string>, histories: readonly WriteHistory[]): Verdict {
  const outcomes = new Map(histories.flatMap((history) => [...history.outcomes]));
  const acked = [...outcomes].filter(([, outcome]) => outcome === 'acked').map(([id]) => id);
  const failed = [...outcomes].filter(([, outcome]) => outcome === 'failed').map(([id]) => id);
  const violations = [
    ...complaint(
      'acknowledged writes are missing',
      acked.filter((id) => !ids.has(id)),
    ),
    ...complaint(
      'rows are there that nobody sent',
      [...ids].filter((id) => !outcomes.has(id)),
    ),
    ...complaint(
      'rows are there whose insert definitely failed',
      failed.filter((id) => ids.has(id)),
    ),
  ];
  return {
    acked: acked.length,
    failed: failed.length,
    unknown: outcomes.size - acked.length - failed.length,
    rows: ids.size,
    violations,
  };
}

/** Lists the differences between nodes that must be equal. */
function differences(
  statuses: readonly NodeStatus[],
  contents: readonly ReadonlySet<string>[],
): string[] {
  const [first] = statuses;
  if (first === undefined) return ['no node answers'];
  return statuses.flatMap((status, index) => {
    const rows = contents[index] ?? new Set();
    const firstRows = contents[0] ?? new Set();
    const found: string[] = [];
    if (rows.size !== firstRows.size || [...rows].some((id) => !firstRows.has(id))) {
      found.push(
        `rows of ${status.node} (${rows.size}) differ from ${first.node} (${firstRows.size})`,
      );
    }
    return [...found, ...statusDifferences(first, status)];
  });
}

/**
 * A node's own rows: its primary's through the read-write port, a replica's through the read-only
 * port.
 */
async function rowsOf(
  cluster: VerifiedCluster,
  status: NodeStatus,
  table: string,
): Promise<ReadonlySet<string>> {
  const { ports } = status;
  const connection = await createConnection({
    host: '127.0.0.1',
    port: status.mysql.role === 'primary' ? ports.readWrite : ports.readOnly,
    user: 'app',
    password: cluster.appPassword,
    ...(cluster.requiresTls && anyTls),
  });
  try {
    const [rows] = await connection.query<RowDataPacket[]>(`SELECT id FROM ${table}`);
    return new Set(rows.map((row) => String(row['id'])));
  } catch (thrown) {
    // A missing table is a difference, and must not be read again until it appears.
    const isMissing = ['ER_NO_SUCH_TABLE', 'ER_BAD_DB_ERROR'].includes(codeOf(thrown) ?? '');
    assert(!isMissing, `${status.node} has applied the log, but lacks ${table}`);
    throw thrown;
  } finally {
    connection.destroy();
  }
}

function complaint(what: string, ids: readonly string[]): string[] {
  if (ids.length === 0) return [];
  return [
    `${ids.length} ${what}: ${ids.slice(0, shownMax).join(', ')}${ids.length > shownMax ? ', …' : ''}`,
  ];
}
