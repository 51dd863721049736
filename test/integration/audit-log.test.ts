import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { type AuditLine, parseAuditLines } from '../support/audit-lines.ts';
import { batchOf, openAuditLog, readAuditLog, untilWritten } from '../support/audit-log.ts';
import { eventually, until } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { freeBasePort } from '../support/low-port.ts';
import { fetchMetrics } from '../support/node-metrics.ts';
import { prepareServers } from '../support/prepare-servers.ts';
import { SmallDisk } from '../support/small-disk.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// The node's side of the audit log. `e2e/` has the records of client sessions.

test('on a full disk each record is written or counted, and a cut line spoils no other', async () => {
  using directory = temporaryDirectory();
  using disk = await SmallDisk.mount(directory.path, 1);
  const data = disk.reach(directory.path);
  const log = openAuditLog(data);
  await untilWritten(log);
  const filler = disk.fill(0);
  log.write(0, batchOf(...Array.from({ length: 100 }, (_, at) => `DROP TABLE t${at}`)));
  await untilWritten(log);
  const { written, lost } = log.counts;
  expect([written + lost, written > 1, lost > 0]).toEqual([101, true, true]);

  rmSync(filler);
  log.write(0, batchOf('DROP TABLE later'));
  await log.close();
  const lines = readFileSync(dataPath(data, 'auditLog'), 'utf8').split(/(?<=\n)/);
  expect(parseAuditLines(lines.slice(0, written).join(''))).toHaveLength(written);
  expect(parseAuditLines(lines.slice(written + 1).join(''))).toMatchObject([
    { audit: 'lost', count: lost, reason: 'write-failed', error: 'ENOSPC' },
    { statement: 'DROP TABLE later' },
    { audit: 'stopped' },
  ]);
});

describe('a node', () => {
  const host = '127.0.0.1';
  let nodes: LoneNodes;
  const passwordOf = (name: string): string =>
    readFileSync(join(nodes.directory, `${name}.password`), 'utf8').trim();
  const recorded = (): AuditLine[] => readAuditLog(nodes.directoryOf('n1'));
  const atPort = (name: string): AuditLine[] => recorded().filter(({ port }) => port === name);
  const ownLines = (): unknown[] =>
    recorded().flatMap(({ audit, port }) => (port === undefined ? audit : []));
  const untilServing = (): Promise<unknown> =>
    eventually(async () => (await nodes.primaries())[0] ?? null, 'n1 serves');

  beforeAll(async () => {
    nodes = new LoneNodes(await freeBasePort());
    nodes.editMembers('n1', ['n1']);
    nodes.configure('n1', {
      audit: {},
      logLevel: 'error',
      listen: { grpcPort: nodes.ports('n1').grpc },
    });
    await prepareServers(nodes.directory, ['n1']);
    nodes.start('n1');
    await untilServing();
  });
  afterAll(() => nodes[Symbol.asyncDispose]());

  test('records the accounts that it creates at its first start', async () => {
    const isAbout = ({ statement = '' }: AuditLine) => /^CREATE USER .*'app'/.test(statement);
    await until(() => recorded().some(isAbout), 'the node has read its log');
    expect(recorded().filter(isAbout)).toMatchObject([{ port: null, gtid: expect.any(String) }]);
    expect(JSON.stringify(recorded())).not.toContain(passwordOf('app'));
  });

  test('records logins at the binlog port', async () => {
    const logIn = (user: string, password: string) =>
      createConnection({ host, port: nodes.ports('n1').binlog, user, password });
    (await logIn('binlog', passwordOf('binlog'))).destroy();
    await until(() => atPort('binlog').length >= 2, 'the session has ended');
    await expect(logIn('binlog', 'hunter2')).rejects.toThrow();
    await expect(logIn('nobody', 'hunter2')).rejects.toThrow();
    await until(() => atPort('binlog').length >= 4, 'the logins are recorded');
    expect(atPort('binlog')).toMatchObject([
      { audit: 'login', account: 'binlog', outcome: 'ok' },
      { audit: 'logout', account: 'binlog', outcome: 'ok' },
      { audit: 'login', account: 'binlog', outcome: 'failed', error: '1045' },
      { audit: 'login', account: 'nobody', outcome: 'failed', error: '1045' },
    ]);
  });

  test('records one login for the calls of a gRPC connection, and each wrong password', async () => {
    const session = connect(`https://${host}:${nodes.ports('n1').grpc}`, {
      rejectUnauthorized: false,
    });
    for (const password of [passwordOf('binlog'), passwordOf('binlog'), 'hunter2', 'hunter2']) {
      const call = session.request({
        ':method': 'POST',
        ':path': '/binraft.v1.Cluster/GetStatus',
        'content-type': 'application/grpc',
        authorization: `Basic ${btoa(`binlog:${password}`)}`,
      });
      await once(call.end(Buffer.alloc(5)).resume(), 'close');
    }
    session.destroy();
    await until(() => atPort('grpc').length >= 4, 'the logins are recorded');
    const admitted = { account: 'binlog', outcome: 'ok' };
    const failed = { outcome: 'failed', error: 'CHANGES_ACCESS_DENIED' };
    expect(atPort('grpc')).toMatchObject([
      { audit: 'login', ...admitted },
      failed,
      failed,
      { audit: 'logout', ...admitted },
    ]);
    expect(JSON.stringify(recorded())).not.toContain('hunter2');
  });

  test('counts its records in metrics', async () => {
    const metrics = await fetchMetrics(nodes.ports('n1').admin);
    expect(metrics.get('binraft_audit_is_on')).toBe(1);
    expect(metrics.get('binraft_audit_records_written_total')).toBeGreaterThanOrEqual(6);
    expect(metrics.get('binraft_audit_records_lost_total')).toBe(0);
  });

  test('reports a kill at its next start', async () => {
    await nodes.stop('n1', 'SIGKILL');
    nodes.start('n1');
    await untilServing();
    await until(() => ownLines().length >= 3, 'the start is recorded');
    expect(ownLines()).toEqual(['started', 'lost', 'started']);
  });

  test('records the restart that moves its log to standard output, whatever the log level', async () => {
    nodes.configure('n1', { audit: { to: 'journal' } });
    const authorization = `Basic ${btoa(`administrator:${passwordOf('administrator')}`)}`;
    await fetch(`http://${nodes.adminAddress('n1')}/restart`, {
      method: 'POST',
      headers: { authorization, 'content-type': 'application/json' },
      body: JSON.stringify({ node: 'n1' }),
    });
    await until(() => nodes.outputOf('n1').includes('"audit":"started"'), 'the node has restarted');
    expect(atPort('admin')).toMatchObject([
      { account: 'administrator', statement: 'POST /restart: Restart of n1', outcome: 'ok' },
    ]);
    expect(recorded().at(-1)).toMatchObject({ audit: 'stopped' });

    await untilServing();
    await nodes.stop('n1');
    expect(parseAuditLines(nodes.outputOf('n1')).at(-1)).toMatchObject({ audit: 'stopped' });
  });

  test('serves and stops while a file operation of its audit log hangs', async () => {
    execFileSync('mkfifo', [dataPath(nodes.directoryOf('n1'), 'auditRunning')]);
    nodes.start('n1');
    await using app = await nodes.connect('n1');
    await app.query('CREATE DATABASE d');
    const metrics = await fetchMetrics(nodes.ports('n1').admin);
    expect(metrics.get('binraft_audit_records_queued')).toBeGreaterThan(0);
    await nodes.stop('n1');
    expect(await nodes.ended('n1')).toMatchObject({ status: 0 });
  });
});
