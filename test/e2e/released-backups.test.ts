import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { basePortOf } from '../support/cluster-ports.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

// Backups that release 0.1.0b wrote. They are kept outside the repository, beside the checkout.

const released = fileURLToPath(new URL('../../../shared/released/fe9e15c', import.meta.url));
/** Between the ports of the cluster in backup.test.ts. */
const port = basePortOf('backup') + 80;

test.skipIf(!existsSync(released)).each(['plain', 'encrypted'])(
  'the %s backup of an earlier release verifies and restores',
  async (name) => {
    using folder = temporaryFolder();
    execFileSync('tar', ['-xf', join(released, 'backups.tar.xz'), '-C', folder.path]);
    const at = (path: string): string => join(folder.path, 'backups', path);
    const backup = [at(name), ...(name === 'plain' ? [] : ['--key-file', at('backup.key')])];
    expect(await mustSucceed(['backup', 'verify', ...backup])).toContain('The backup is whole');
    // Such a backup has no copy of its index.
    if (name === 'plain') rmSync(at('plain/archive.json'));

    const restore = ['restore', ...backup, '--into', at('mysql'), '--port', String(port)];
    const { status, output } = await whileRunning(restore, /Ctrl-C stops it/, async () => {
      await using root = await connectRoot({ directory: at('') });
      const [[sums]] = await root.query<RowDataPacket[]>(
        'SELECT COUNT(*), SUM(total) FROM shop.orders',
      );
      const [checksums] = await root.query<RowDataPacket[]>(
        'CHECKSUM TABLE shop.customers, shop.orders',
      );
      const found = [...Object.values(sums ?? {}), ...checksums.map((row) => row['Checksum'])];
      const expected = JSON.parse(readFileSync(join(released, 'expected.json'), 'utf8'));
      expect(found.map(String)).toEqual(expected.backups);
    });

    expect(status, output).toBe(0);
    expect(output).toContain('give each as --mysql-option NAME=VALUE');
  },
);
