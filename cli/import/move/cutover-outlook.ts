import { readAddress } from '../../../base/host.ts';
import { reachedOf } from '../../../node/cluster/status/node-status.ts';
import type { FoundPorts } from '../../changes/find-ports.ts';
import { isThisMachine } from '../../client/administrator.ts';
import { fenceObstacle, type SourceState, wayBackObstacle } from '../core/cutover-checks.ts';
import { cutoverRefused } from '../errors.ts';
import type { OldServer } from '../old-server.ts';
import type { ImportReport } from '../report.ts';
import type { CutoverChoices } from './cutover-request.ts';
import { readSourceState } from './source-state.ts';
import { literal } from './sql.ts';

/** Whether the fence and the way back will work. */
export interface CutoverOutlook {
  readonly source: SourceState;
  /** The reasons why they will not; null if they will. */
  readonly noFence: string | null;
  readonly noWayBack: string | null;
  /** The source and all nodes are on this machine, so the way back crosses no network. */
  readonly isWayBackLocal: boolean;
  /** The nodes' binlog ports, at the addresses that other machines use. */
  readonly binlogPorts: readonly { readonly host: string; readonly port: number }[];
}

export async function readOutlook(
  server: OldServer,
  { replicas }: FoundPorts,
  schemas: readonly string[],
): Promise<CutoverOutlook> {
  const source = await readSourceState((sql) => server.query(sql));
  const cluster = (await replicas?.status()) ?? null;
  const nodes = (cluster === null ? [] : reachedOf(cluster)).filter(
    ({ raft }) => raft.memberKind !== 'witness',
  );
  const binlogPorts = nodes.map(({ admin, ports }) => ({
    host: readAddress(admin ?? '')?.host ?? '127.0.0.1',
    port: ports.binlog,
  }));
  const { host } = server.address;
  const isRemote = !(host.startsWith('/') || (await isThisMachine(host)));
  const tables = await server.query(
    `SELECT CONCAT(table_schema, '.', table_name) AS name FROM information_schema.tables
     WHERE engine <> 'InnoDB' AND table_schema IN (${['', ...schemas].map(literal).join(', ')}) ORDER BY 1`,
  );
  const noWayBack =
    nodes.length === 0
      ? 'no node reports its status'
      : wayBackObstacle(
          source,
          {
            areOutOfReach:
              isRemote && binlogPorts.every((port) => /^(?:127\.|::1$|localhost$)/.test(port.host)),
          },
          tables.map(({ name }) => String(name)),
        );
  const areLocal = await Array.fromAsync(binlogPorts, (port) => isThisMachine(port.host));
  const isWayBackLocal = !(isRemote || areLocal.includes(false));
  const noFence = fenceObstacle(source);
  return { source, noFence, noWayBack, isWayBackLocal, binlogPorts };
}

/** Rejects unless the command line accepts what cannot be done. */
export function checkChoices(
  {
    noFence,
    noWayBack,
    isWayBackLocal,
  }: Pick<CutoverOutlook, 'noFence' | 'noWayBack' | 'isWayBackLocal'>,
  choices: Pick<CutoverChoices, 'isSourceStopped' | 'wantsWayBack' | 'wayBackSsl'>,
): void {
  const needs: string[] = [];
  if (noFence !== null && !choices.isSourceStopped)
    needs.push('the source cannot be fenced, so stop its writers and add --source-is-stopped');
  if (choices.wantsWayBack && noWayBack !== null)
    needs.push(
      `there is no way back, because ${noWayBack}; add --no-way-back to cut over without one`,
    );
  else if (choices.wantsWayBack && !isWayBackLocal && choices.wayBackSsl === undefined)
    needs.push(
      "the source would send a password to nodes that it cannot verify. Copy the cluster's ca.pem to its host and add --way-back-ssl-ca PATH, or add --way-back-ssl-mode=REQUIRED if you trust the network",
    );
  if (needs.length > 0) throw cutoverRefused(needs.join('. Also, '));
}

export function printOutlook(
  { source, noFence, noWayBack }: CutoverOutlook,
  report: ImportReport,
): void {
  if (noFence !== null)
    report.field(
      'Fence',
      `none, because ${noFence}`,
      'stop the writers yourself, and use binraft cutover --source-is-stopped',
    );
  else
    report.field(
      'Fence',
      `super_read_only at the source, which ${source.canPersist ? 'survives a restart' : 'ends with a restart unless my.cnf has it too'}`,
    );
  report.field(
    'Way back',
    noWayBack === null
      ? 'the source will replicate from the cluster after the cutover'
      : `none, because ${noWayBack}`,
  );
}
