import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Page } from 'playwright-core';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { headlineIs, launchBrowser, signIn } from '../support/browser.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { kill } from '../support/processes.ts';
import { mustSucceed } from '../support/run-command.ts';
import { loadTable, steadyLoad } from './steady-load.ts';

// `npm run screenshots`: runs a real cluster under load and with faults, and takes the pictures of
// the web page that the manual and the README show.

const { values } = parseArgs({
  options: {
    into: { type: 'string', default: 'docs/operating/images' },
    seconds: { type: 'string', default: '120' },
  },
});
const thirdMs = (1000 * Number(values.seconds)) / 3;

await using cluster = await BinraftCluster.start({ basePort: basePortOf('page'), isPatient: true });
// Without reads, the page cannot show how warm the replicas are.
using _load = steadyLoad(cluster, 100, [`SELECT cents FROM ${loadTable} ORDER BY id DESC LIMIT 9`]);
const first = (await cluster.leader()).node;
const [second = '', third = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== first);
const { adminPort } = cluster.node(first);
const passwordFile = join(cluster.directory, 'administrator.password');
const asking = ['--admin', String(adminPort), '--password-file', passwordFile];
await delay(thirdMs);
await mustSucceed(['transfer', second, ...asking]);
await delay(thirdMs);
await mustSucceed(['snapshot', third, ...asking]);
await delay(thirdMs);

await using browser = await launchBrowser();
const page = await browser.newPage({
  viewport: { width: 1120, height: 800 },
  deviceScaleFactor: 1.5,
});
// The commands in the pictures get a usual directory in place of the temporary one.
await page.route('**/cluster', async (route) => {
  const response = await route.fetch().catch(() => null);
  const body = (await response?.text())?.replaceAll(cluster.directory, '/srv/binraft');
  await (response && body ? route.fulfill({ response, body }) : route.abort());
});
await page.goto(`http://127.0.0.1:${adminPort}/`);
await headlineIs(page, 'Writes are possible');
await signIn(page, readFileSync(passwordFile, 'utf8').trim());
await page.getByRole('button', { name: 'Sign out' }).blur();
await shoot(page, 'page', 'History');

const { pid } = await cluster.nodeStatus(third);
kill(pid, 'SIGSTOP');
await page.locator('#history').getByText(`unreachable on ${third}`).waitFor({ timeout: 120_000 });
await page.emulateMedia({ colorScheme: 'dark' });
await shoot(page, 'page-fault', null);

kill((await cluster.nodeStatus(second)).pid, 'SIGSTOP');
await page.emulateMedia({ colorScheme: 'light' });
await page.setViewportSize({ width: 390, height: 800 });
await page.locator('#problems').getByText('no-majority').waitFor({ timeout: 120_000 });
await shoot(page, 'page-phone', 'Nodes');

/** Takes the page from its top down to the section `endsBefore`, or all of it. */
async function shoot(shown: Page, name: string, endsBefore: string | null): Promise<void> {
  // The charts follow a new theme or width within a second.
  await delay(1500);
  const path = resolve(values.into, `${name}.png`);
  const end = endsBefore && (await shown.getByRole('region', { name: endsBefore }).boundingBox());
  const clip = end && { x: 0, y: 0, width: shown.viewportSize()?.width ?? 0, height: end.y - 8 };
  await shown.screenshot({ path, fullPage: true, ...(clip && { clip }) });
  process.stdout.write(`${path}\n`);
}
