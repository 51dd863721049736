import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { runAsApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { type Figures, figuresOf, provideData, releases } from '../support/released-data.ts';
import { ReleasedProgram } from '../support/released-program.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// This version verifies and restores the backups that each release wrote.

const basePort = basePortOf('released-backups');
const withBackups = Object.values(releases).filter(({ hasBackups }) => hasBackups);

describe.each(withBackups)('release $version', (release) => {
  let directory: string;
  let expected: Figures;

  beforeAll(() => {
    const scratch = temporaryDirectory();
    directory = scratch.path;
    return scratch[Symbol.dispose];
  });

  beforeAll(async () => {
    expected = await provideData(release, { kind: 'backups', directory, basePort });
  });

  test.each(['plain', 'encrypted'])('the %s backup verifies and restores', async (name) => {
    const key = name === 'plain' ? [] : ['--key-file', join(directory, 'backup.key')];
    const backup = [join(directory, name), ...key];

    expect(await mustSucceed(['backup', 'verify', ...backup])).toContain('The backup is whole');
    await expectRestore(backup);
  });

  test('a backup that has lost its index restores', async () => {
    const damaged = join(directory, 'damaged');
    cpSync(join(directory, 'plain'), damaged, { recursive: true });
    rmSync(join(damaged, 'archive.json'));

    await expectRestore([damaged]);
  });

  async function expectRestore(backup: readonly string[]): Promise<void> {
    using scratch = temporaryDirectory();
    const into = join(scratch.path, 'mysql');
    const restore = ['restore', ...backup, '--into', into, '--port', String(basePort + 50)];
    const ready = /Ctrl-C stops it/;

    const { status, output } = await whileRunning(restore, ready, async (printed) => {
      expect(printed).toMatch(ready);
      const client = readFileSync(join(into, 'client.cnf'), 'utf8');
      const [, password = '', socketPath = ''] =
        /password="(.*)"\nsocket="(.*)"/.exec(client) ?? [];
      await using root = await createConnection({ user: 'root', password, socketPath });
      expect(await figuresOf(root)).toEqual(expected);
    });

    expect(status, output).toBe(0);
    // Later releases record the server options in the backup.
    const asksForOptions = output.includes('give each as --mysql-option NAME=VALUE');
    expect(asksForOptions, output).toBe(release === releases['0.1.0b']);
  }
});

test('nodes of release 0.2.0 serve a proof and a copy, and their release continues the backup', async () => {
  using scratch = temporaryDirectory();
  using released = new ReleasedProgram(releases['0.2.0'].commit);
  await using cluster = await BinraftCluster.start({
    basePort,
    main: released.main,
    isPatient: true,
  });
  const admin = ['--admin', String(cluster.node('n1').adminPort)];
  const backupDirectory = join(scratch.path, 'archive');
  await runAsApp(cluster, [
    'CREATE DATABASE IF NOT EXISTS shop',
    'CREATE TABLE IF NOT EXISTS shop.orders (id INT PRIMARY KEY)',
    'REPLACE INTO shop.orders VALUES (1)',
  ]);

  const copy = await mustSucceed(['changes', 'shop', '--copy', '--exit', ...admin]);
  expect(copy).toContain('"op":"r","before":null,"after":{"id":1}');
  const proving = ['--prove-in', scratch.path, '--port', String(basePort + 50)];
  const proof = await mustSucceed(['backup', backupDirectory, ...proving, ...admin]);
  expect(proof).toMatch(/compare it with the primary n\d\n.*proven restorable/s);

  await runAsApp(cluster, ['REPLACE INTO shop.orders VALUES (2)']);
  await released.run(['backup', backupDirectory, ...admin]);
  await released.run(['backup', 'verify', backupDirectory]);
  expect(await mustSucceed(['backup', 'verify', backupDirectory])).toContain('The backup is whole');
});
