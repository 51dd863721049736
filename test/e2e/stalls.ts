import { setTimeout as delay } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { trustedMs } from '../../mysql-bridge/replication/role/server-monitor.ts';
import { connectApp } from '../support/app-connection.ts';
import type { BinraftCluster } from '../support/binraft-cluster.ts';
import { until } from '../support/eventually.ts';
import { kill, pause, whilePaused } from '../support/processes.ts';
import { mustSucceed } from '../support/run-command.ts';
import { shutDownDuringStall } from './shutdown-during-stall.ts';

const proxyError = /^PROXY_|Connection lost/;
const notCommitted = /^PROXY_(NOT_EXECUTED|TRANSACTION_ROLLED_BACK)/;

/** The tests of a node that stalls for longer than its proxy's permissions last. */
export function stallTests(cluster: () => BinraftCluster): void {
  test('a stall of all nodes pauses the sessions of both ports, and ends none', async () => {
    const nodes = await cluster().settled();
    await using sessions = new AsyncDisposableStack();
    const ports = nodes.flatMap((node) => [node.ports.readWrite, node.ports.readOnly]);
    const apps = await Promise.all(
      ports.map(async (port) => sessions.use(await connectApp(cluster(), port))),
    );
    for (const app of apps) await app.query('BEGIN; SET @kept = 1');

    await Promise.all(nodes.map(({ pid }) => pause(pid)));
    const answers = apps.map((app) => app.query<RowDataPacket[]>('SELECT @kept AS kept'));
    await delay(trustedMs + 1000);
    for (const { pid } of nodes) kill(pid, 'SIGCONT');

    for (const [rows] of await Promise.all(answers)) expect(rows).toEqual([{ kept: 1 }]);
  });

  test('the logs and the history say for how long a stalled leader was silent', async () => {
    await cluster().settled();
    const { node, pid, raft } = await cluster().leader();
    const others = cluster().nodes.filter(({ id }) => id !== node);
    const linesOf = (id: string, event: string): readonly Record<string, unknown>[] =>
      (cluster().logOf(id) as Record<string, unknown>[]).filter(
        (line) => line['event'] === event && Number(line['term']) >= raft.term,
      );
    const elections = () =>
      others.flatMap(({ id }) =>
        linesOf(id, 'leader-elected').filter((line) => line['former'] === node),
      );

    await whilePaused(pid, () =>
      until(() => elections().length >= 2, 'both others know a new leader'),
    );
    await until(() => linesOf(node, 'leadership-lost').length > 0, 'the old leader has noticed');

    const silentMs = Math.min(...elections().map((line) => Number(line['silentMs'])));
    expect(silentMs).toBeGreaterThan(400);
    expect(linesOf(node, 'leadership-lost')[0]?.['stalledMs']).toBeGreaterThan(silentMs - 200);
    const history = await mustSucceed([
      'history',
      '--admin',
      String(cluster().node(node).adminPort),
    ]);
    const text = history.replaceAll(/\s+/g, ' ');
    expect(text).toMatch(
      new RegExp(`was elected leader: the leader ${node} was silent for \\d+ ms`),
    );
    expect(text).toMatch(new RegExp(`${node} lost leadership: .* had not run for \\d+ ms`));
  });

  test('commits that a shutdown of mysqld releases while its node stalls are not answered and lost', async () => {
    const { answers, committed } = await shutDownDuringStall(cluster(), 'replaced');

    expect(committed).toEqual([]);
    expect(answers).toEqual(answers.map(() => expect.stringMatching(proxyError)));
  });

  test('if the stalled leader is not replaced, no answer contradicts what became of such commits', async () => {
    const { answers, committed } = await shutDownDuringStall(cluster(), 'kept');

    for (const [id, answer] of answers.entries()) {
      if (committed.includes(id)) expect(answer).not.toMatch(notCommitted);
      else expect(answer).toMatch(proxyError);
    }
  });
}
