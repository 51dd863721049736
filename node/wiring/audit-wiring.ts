import { fromLatin1, fromUtf8, latin1 } from '../../base/bytes.ts';
import { readQueryStatus } from '../../mysql-bridge/formats/binlog/query-status.ts';
import type { CommittedStatement } from '../../mysql-bridge/formats/sql/committed-statement.ts';
import {
  type FedStatement,
  StatementFeed,
  type StatementFeedOptions,
} from '../../mysql-bridge/replication/ledger/statement-feed.ts';
import { correctAccountStatement } from '../../mysql-bridge/replication/replay/statements/accounts.ts';
import { loggedDialect } from '../../mysql-bridge/replication/replay/statements/statement-text.ts';
import type { NodeProxy } from '../../proxy/index.ts';
import type { ProxyAudit } from '../../proxy/options.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import type { FeedPosition } from '../audit/feed-position.ts';
import type { NodeConfig } from '../config/config-schema.ts';

/** Connects the proxy to the audit log. */
export function proxyAudit({ node, audit }: NodeConfig, log: AuditLog): ProxyAudit {
  return {
    settings: { node, everyStatementOf: audit?.everyStatementOf ?? [] },
    write: (worker, batch) => log.write(worker, batch),
  };
}

/** Tells the proxy which statements the log has, so that it can record those it could not read. */
export function statementFeed(
  proxy: Pick<NodeProxy, 'followStatements'> & Partial<Pick<NodeProxy, 'opened'>>,
  options: Pick<StatementFeedOptions, 'clock' | 'raft'> & { readonly position?: FeedPosition },
): { close(): Promise<void> } {
  const { position } = options;
  const feed = new StatementFeed({
    ...options,
    ready: proxy.opened,
    resumeAfter: position?.left,
    onBatch: (batch) => {
      proxy.followStatements({ ...batch, statements: batch.statements.map(committedStatement) });
      position?.advance(batch.upTo);
    },
  });
  return {
    close: async () => {
      feed.close();
      await position?.close({ keepsFile: feed.isRecovering });
    },
  };
}

function committedStatement({ query, ...origin }: FedStatement): CommittedStatement {
  const { clientCollation, sqlMode } = readQueryStatus(query.statusVariables);
  const schema = fromUtf8(query.schema);
  // MySQL prints some values of an account with wrong quotes, after which they look like names.
  const logged = correctAccountStatement({
    text: fromLatin1(query.statement),
    schema,
    sqlMode,
    clientCollation,
    connectionCollation: clientCollation,
    copiesTemporaryTable: false,
  });
  return {
    ...origin,
    text: latin1(logged.text),
    collation: logged.clientCollation,
    dialect: loggedDialect(logged),
    schema,
  };
}
