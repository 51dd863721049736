import { expect, test, vi } from 'vitest';
import { installStart } from '../../../cli/restore/install-start.ts';
import { madeSnapshot } from '../../mysql-bridge/storage/snapshot/made-snapshot.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const damaged = madeSnapshot({ 'old.ibd': 'x'.repeat(16_384) });
const intact = madeSnapshot({ 'notes.txt': 'x' });

async function install(copies: readonly (typeof intact)[], acceptsDamagedPages: boolean) {
  using directory = temporaryDirectory();
  const terminal = { hasColours: false, line: vi.fn(), progress: vi.fn() };
  const onDoubt = vi.fn();
  const open = (start: unknown) => Promise.resolve(start === intact.manifest ? intact : damaged);
  const manifest = await installStart(
    { starts: copies.map((copy) => copy.manifest), open, acceptsDamagedPages },
    {
      directory: directory.path,
      account: { user: 'binraft', password: 'secret' },
      version: intact.manifest.mysqlVersion,
      terminal,
      onDoubt,
      signal: new AbortController().signal,
    },
  );
  return { note: manifest, doubts: onDoubt.mock.calls.flat() };
}

test('an intact snapshot is preferred to a better one with a damaged page', async () => {
  expect((await install([damaged, intact], true)).note).toBe(intact.manifest);
});

test('the only snapshot is restored with its damaged page and a doubt, but not for a cluster', async () => {
  expect((await install([damaged], true)).doubts).toEqual([
    { kind: 'damaged-pages', text: expect.stringContaining('old.ibd is restored with damaged') },
  ]);
  await expect(install([damaged], false)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
});
