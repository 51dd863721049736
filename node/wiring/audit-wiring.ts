import { fromUtf8 } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import { readQueryStatus } from '../../mysql-bridge/formats/binlog/query-status.ts';
import {
  StatementFinder,
  type StatementFinderOptions,
} from '../../mysql-bridge/replication/ledger/statement-finder.ts';
import { loggedDialect } from '../../mysql-bridge/replication/replay/statements/statement-text.ts';
import type { ProxyAudit } from '../../proxy/options.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import type { NodeConfig } from '../config/config-schema.ts';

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

/** Finds the statements that the proxy could not read. */
export function transactionLookup(
  {
    raft,
    ledger,
  }: { readonly raft: StatementFinderOptions['log'] } & Pick<StatementFinderOptions, 'ledger'>,
  clock: Clock,
): Required<TransactionLookup> {
  const finder = new StatementFinder({ log: raft, ledger, clock });
  return {
    findTransaction: async (gtid) => {
      const found = await finder.find(gtid);
      if (found === null || found === 'rows') return found;
      const status = readQueryStatus(found.statusVariables);
      return {
        // A view would take all events of the transaction along to the worker.
        text: new Uint8Array(found.statement),
        collation: status.clientCollation,
        dialect: loggedDialect(status),
        schema: fromUtf8(found.schema),
      };
    },
  };
}
