import type { Clock } from '../../base/clock.ts';
import { StatementFinder } from '../../mysql-bridge/replication/ledger/statement-finder.ts';
import type { ProxyAudit } from '../../proxy/options.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import type { NodeStorage } from './storage-wiring.ts';

type TransactionLookup = Pick<ProxyAudit, 'findTransaction'>;

/** Connects the proxy to the audit log. Only a node with MySQL has a `lookup`. */
export function proxyAudit(
  { node, audit }: NodeConfig,
  log: AuditLog,
  lookup: TransactionLookup = {},
): ProxyAudit {
  return {
    settings: { node, everyStatementOf: audit?.everyStatementOf ?? [] },
    write: (worker, batch) => log.write(worker, batch),
    ...lookup,
  };
}

export function transactionLookup({ raft, ledger }: NodeStorage, clock: Clock): TransactionLookup {
  const finder = new StatementFinder({ log: raft, ledger, clock });
  return { findTransaction: (gtid) => finder.find(gtid) };
}
