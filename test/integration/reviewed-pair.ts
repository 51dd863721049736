import { silentLogger } from '../../base/logger.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { NumberingQuestion } from '../../mysql-bridge/formats/protocol/definition-question.ts';
import { BinlogIntake } from '../../mysql-bridge/replication/intake/binlog-intake.ts';
import type {
  Rejection,
  ReviewVerdict,
} from '../../mysql-bridge/replication/intake/intake-review.ts';
import { Review } from '../../mysql-bridge/replication/review/review.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { restoreLimits } from '../../mysql-bridge/server-state/settings/limits-manager.ts';
import type { ProxyOptions } from '../../proxy/options.ts';
import { term } from '../../raft/core/types.ts';
import { testAccount } from '../support/mysql-server.ts';
import { startFedPair } from './fed-pair.ts';
import { serve, startProxy, type TestProxy } from './proxy-support.ts';
import { clock, scalar } from './source-support.ts';

/**
 * A fed pair whose primary commits through a real intake and review. Its replica cannot ask the
 * primary, like a restore. A rejection is recorded, and the statement then commits all the same, so
 * that the primary need not start again.
 */
export async function startReviewedPair() {
  const pair = await startFedPair();
  const { onPrimary, source } = pair;
  const { raft, ledger } = source;
  const socketPath = String(await scalar(onPrimary, 'SELECT @@socket'));
  const target = { ...testAccount, endpoint: { kind: 'socket', path: socketPath } } as const;
  const connect = () => new SqlConnection(target, clock);
  const limits = { areLeft: false };
  const review = new Review({
    connect,
    ignoresCase: false,
    restoreLimits: async (remedy, id) => {
      if (!limits.areLeft) await restoreLimits({ connect, logger: silentLogger }, remedy, id);
    },
    clock,
  });
  const verdicts: ReviewVerdict[] = [];
  const hooks = { beforeReview: null as (() => Promise<void>) | null };
  const recorded = (verdict: ReviewVerdict): ReviewVerdict => {
    verdicts.push(verdict);
    return verdict.kind === 'reject' ? { kind: 'pass' } : verdict;
  };
  const intake = new BinlogIntake({
    socketPath,
    account: testAccount,
    serverId: 9003,
    replicaUuid: 'aaaaaaaa-0000-0000-0000-000000000003',
    raft,
    isLogged: (gtid) => ledger.hasTransaction(gtid),
    clock,
    logger: silentLogger,
    review: {
      begin: () => review.begin(),
      close: () => review.close(),
      isOrdered: (question) => review.isOrdered(question),
      take: (payload) => {
        const before = hooks.beforeReview;
        hooks.beforeReview = null;
        const verdict = before ? before().then(() => review.take(payload)) : review.take(payload);
        return verdict && Promise.resolve(verdict).then((one) => recorded(one ?? { kind: 'pass' }));
      },
    },
  });
  await source.append({ server: { socketPath }, account: testAccount } as never);
  await onPrimary.query('SET GLOBAL rpl_semi_sync_source_enabled = ON');
  await intake.attach(GtidSet.parse(String(await scalar(onPrimary, 'SELECT @@gtid_executed'))));
  raft.change({ role: 'leader', term: term(raft.status.term + 1) });
  raft.onProgress(() => {
    if (raft.status.commitIndex < raft.status.lastIndex) setImmediate(() => raft.commit());
  });
  intake.beginProposing(raft.status.term);
  source.append = () => ledger.caughtUpTo(raft.status.commitIndex);
  pair.faults.isPrimaryLost = true;

  /** The verdicts since the last call, apart from those that changed nothing. */
  const takeVerdicts = () => verdicts.splice(0).filter(({ kind }) => kind !== 'pass');
  return {
    ...pair,
    connect,
    hooks,
    limits,
    review,
    takeVerdicts,
    takeRejections: () =>
      takeVerdicts().filter((one): one is Rejection & typeof one => one.kind === 'reject'),
    session: (user = testAccount) =>
      createConnection({ ...user, socketPath, multipleStatements: true, charset: 'utf8mb4' }),
    /** A proxy in front of the primary, for the account `app`. */
    async startProxy(options: Partial<ProxyOptions> = {}): Promise<TestProxy> {
      await onPrimary.query(`CREATE USER app IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO app`);
      const isOrdered = (question: NumberingQuestion) => review.isOrdered(question);
      const proxy = await startProxy({ workers: 1, isOrdered, ...options });
      serve(proxy, pair.primary);
      return proxy;
    },
    close: async () => {
      intake.close();
      await pair.close();
    },
  };
}
