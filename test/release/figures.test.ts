import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { resultPagePaths } from '../../bench/core/result-pages.ts';
import { architectures } from '../../release/architectures.ts';
import { requireOwnFigures } from '../../release/figures.ts';
import { isEverything, packageFormats } from '../../release/host-packages.ts';
import { machineWith, writeResultFile } from '../bench/result-file.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const own = { version: '0.7.0', commit: '0123abcd', isChanged: false };

function section(name: string, text = '| a table |'): string {
  return `<!-- ${name} -->\n\n${text}\n\n<!-- /${name} -->\n`;
}

/** A checkout whose README has the figures of 0.7.0. */
function measuredCheckout(): ReturnType<typeof temporaryDirectory> {
  const checkout = temporaryDirectory();
  for (const page of resultPagePaths) writePage(checkout.path, page, '');
  writePage(checkout.path, 'README.md', section('headline') + section('recovery'));
  for (const name of ['commit', 'logins', 'recovery']) store(checkout.path, name, { binraft: own });
  return checkout;
}

function writePage(checkout: string, page: string, text: string): void {
  mkdirSync(dirname(join(checkout, page)), { recursive: true });
  writeFileSync(join(checkout, page), text);
}

function store(checkout: string, name: string, fields: object): void {
  writeResultFile(join(checkout, 'bench/results'), name, fields);
}

async function expectRefusal(checkout: string, fault: string, command: string): Promise<void> {
  const refusal = await requireOwnFigures(checkout, '0.7.0').catch((thrown: unknown) => thrown);
  expect(refusal).toMatchObject({ code: 'RELEASE_FIGURES' });
  expect((refusal as Error).message.split('\n')).toEqual([
    fault,
    expect.stringContaining('run this on an idle machine'),
    `  npm run bench -- ${command}`,
    expect.stringContaining('--format or --arch'),
  ]);
}

test('a release accepts its own headline figures, and older ones on other pages', async () => {
  using checkout = measuredCheckout();
  writePage(checkout.path, 'docs/performance.md', section('audit'));
  store(checkout.path, 'audit', { binraft: { ...own, version: '0.6.0', isChanged: true } });

  await expect(requireOwnFigures(checkout.path, '0.7.0')).resolves.toBeUndefined();
});

test.each(['commit', 'logins', 'recovery'])(
  'a release refuses a result of %s from an earlier version',
  async (name) => {
    using checkout = measuredCheckout();
    store(checkout.path, name, { binraft: { ...own, version: '0.6.0' } });

    const fault = `README.md shows bench/results/${name}.json, which was measured with binraft 0.6.0, not 0.7.0.`;
    await expectRefusal(checkout.path, fault, name);
  },
);

test.each([
  ['was measured on a checkout with uncommitted changes', { binraft: { ...own, isChanged: true } }],
  [
    'was measured with commit 78ba479d, not 0.7.0',
    { machine: machineWith({ binraft: '78ba479d' }) },
  ],
])('a release refuses a headline result that %s', async (reason, fields) => {
  using checkout = measuredCheckout();
  store(checkout.path, 'commit', fields);

  const fault = `README.md shows bench/results/commit.json, which ${reason}.`;
  await expectRefusal(checkout.path, fault, 'commit');
});

test('a release refuses a headline figure without a result', async () => {
  using checkout = measuredCheckout();
  rmSync(join(checkout.path, 'bench/results/logins.json'));

  const fault = 'README.md shows bench/results/logins.json, which does not exist.';
  await expectRefusal(checkout.path, fault, 'logins');
});

test.each([
  ['docs/performance.md', 'warming', 'warming'],
  ['docs/operating/sizing.md', 'login-cores', 'logins'],
  ['bench/results/README.md', 'release', 'release --out bench/results'],
])('a release refuses a table in %s that was not measured', async (page, table, command) => {
  using checkout = measuredCheckout();
  writePage(checkout.path, page, section(table, 'Not measured.'));

  await expectRefusal(checkout.path, `The table ${table} in ${page} says "Not measured."`, command);
});

test('only a build of every format for every architecture is a whole release', () => {
  const formats = packageFormats;

  expect(isEverything({ formats, architectures })).toBe(true);
  expect(isEverything({ formats: ['archive'], architectures })).toBe(false);
  expect(isEverything({ formats, architectures: architectures.slice(0, 1) })).toBe(false);
});
