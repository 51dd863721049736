import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { figuresOf, fullArchives, provideData, releases } from '../support/released-data.ts';
import { runCommand, whileRunning } from '../support/run-command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// This version verifies and restores the backups that each release wrote. The committed ones lack
// the parts of their snapshot, so the restore applies the whole log to an empty server.

const basePort = basePortOf('released-backups');
const withBackups = releases.filter(({ figures }) => figures.backups !== undefined);
const { version, mysqldCommand } = await testInstallation();
/** A restore with another series than the cluster's needs the operator's word. */
const otherSeries = version.startsWith('9.7.') ? [] : ['--mysqld', mysqldCommand.at(-1) ?? ''];

/** The one complaint is about the first part that was left out. */
const lacksOnlySnapshot =
  /^(?:reading.*\n)*snapshot\.\S+\.zst of snapshot \d+ is damaged\n {2}lost: the snapshot .*\nTHE BACKUP IS DAMAGED.*\nIt covers .*: 1\d\d transactions/;

describe.each(withBackups)('release $version', (release) => {
  let directory: string;

  beforeAll(async () => {
    const scratch = temporaryDirectory();
    directory = scratch.path;
    await provideData(release, 'backups', { directory, basePort });
    return scratch[Symbol.dispose];
  });

  const backupOf = (name: string): readonly string[] => [
    join(directory, name),
    ...(name === 'plain' ? [] : ['--key-file', join(directory, 'backup.key')]),
  ];

  test.each(['plain', 'encrypted'])('the %s backup verifies', async (name) => {
    const { output } = await runCommand(['backup', 'verify', ...backupOf(name)]);

    const hasSnapshot = readdirSync(join(directory, name)).some((one) => /^snapshot/.test(one));
    const isWhole = fullArchives !== null || !hasSnapshot;
    expect(output).toMatch(isWhole ? /The backup is whole/ : lacksOnlySnapshot);
  });

  test('the encrypted backup restores', async () => {
    await expectRestore(backupOf('encrypted'));
  });

  test('the plain backup restores, even without its index', async () => {
    rmSync(join(directory, 'plain', 'archive.json'));

    await expectRestore(backupOf('plain'));
  });

  async function expectRestore(backup: readonly string[]): Promise<void> {
    using scratch = temporaryDirectory();
    const into = join(scratch.path, 'mysql');
    const server = ['--port', String(basePort + 50), ...otherSeries];
    const restore = ['restore', ...backup, '--into', into, ...server];
    const ready = /Ctrl-C stops it/;

    const { status, output } = await whileRunning(restore, ready, async (printed) => {
      expect(printed).toMatch(ready);
      const client = readFileSync(join(into, 'client.cnf'), 'utf8');
      const [, password = '', socketPath = ''] =
        /password="(.*)"\nsocket="(.*)"/.exec(client) ?? [];
      await using root = await createConnection({ user: 'root', password, socketPath });
      expect(await figuresOf(root)).toEqual(release.figures.backups);
    });

    expect(status, output).toBe(0);
    // Later releases record the server options in the backup.
    const asksForOptions = output.includes('give each as --mysql-option NAME=VALUE');
    expect(asksForOptions, output).toBe(release.version === '0.1.0b');
  }
});
