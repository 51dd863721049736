import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { requestHistory } from '../../cli/history/request-history.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { TimelineEvent } from '../../node/cluster/timeline/timeline-event.ts';
import { runAsApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import {
  chromiumPath,
  headlineIs,
  launchBrowser,
  noChromium,
  openDialog,
  signIn,
} from '../support/browser.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, lastResortMs } from '../support/eventually.ts';
import { kill } from '../support/processes.ts';
import {
  alertRules,
  dashboardQueries,
  hasPrometheus,
  noPrometheus,
  Prometheus,
} from '../support/prometheus.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';

// The history, the alerts, the bug report and the web page, on one cluster. The tests build on each
// other: `first` leads at the start, `second` after a switchover, and then both fail.

if (chromiumPath === null) process.stderr.write(`The web page is not tested: ${noChromium}\n`);
if (!hasPrometheus) process.stderr.write(`The alerts are not tested: ${noPrometheus}\n`);

const markup = '<img src=x onerror=alert(1)>';
let cluster: BinraftCluster;
let browser: Browser | undefined;
let prometheus: Prometheus | undefined;
let page: Page;
let [first, second, third] = ['', '', ''];
const browserErrors: string[] = [];

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('page'), isPatient: true });
  await runAsApp(cluster, ['CREATE DATABASE IF NOT EXISTS shop']);
  await cluster.settled();
  first = (await cluster.leader()).node;
  [second = '', third = ''] = cluster.nodes.map(({ id }) => id).filter((id) => id !== first);
});

afterAll(async () => {
  await browser?.close();
  await prometheus?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

test('the history says who asked for a switchover, and --follow prints it as it happens', async () => {
  const args = ['history', '--follow', '--admin', String(cluster.node(third).adminPort)];
  const elected = `${second} was elected leader: ${first} handed over`;
  const followed = whileRunning(args, new RegExp(elected), () => Promise.resolve());
  const passwordFile = join(cluster.directory, 'administrator.password');
  await mustSucceed(['transfer', second, ...askingAt(third), '--password-file', passwordFile]);
  const { status, output } = await followed;
  expect(status).toBe(0);
  expect(output).toMatch(/^time \(.*\) +term +kind +event\n/);
  expect(output).toContain(`Switchover to ${second} requested (by administrator from 127.0.0.1)`);
  expect(output.split(elected)).toHaveLength(2);
  const requests = (await historyAt(first)).filter(({ kind }) => kind === 'request');
  expect(requests).toMatchObject([{ node: third, by: 'administrator from 127.0.0.1' }]);
});

test('the page shows names as text, and an administrator switches over by keyboard', async ({
  skip,
}) => {
  if (chromiumPath === null) skip(noChromium);
  const url = `http://127.0.0.1:${cluster.node('n1').adminPort}/`;
  expect(cluster.output).toContain(url);
  browser = await launchBrowser();
  page = await browser.newPage();
  page.setDefaultTimeout(lastResortMs);
  page.on('pageerror', ({ message }) => browserErrors.push(message));
  page.on('console', (message) => {
    // Requests to a node that is down fail, and so does one with a wrong password.
    if (message.type() === 'error' && !/ERR_|status of 401/.test(message.text()))
      browserErrors.push(message.text());
  });
  const response = await page.goto(`http://127.0.0.1:${cluster.node(third).adminPort}/`);
  expect(response?.headers()['content-security-policy']).toMatch(/^default-src 'none';/);
  await headlineIs(page, 'Writes are possible');
  await page.getByText('1 more node may fail').waitFor();
  await page.locator('#history').getByText(`Switchover to ${second} requested`).waitFor();
  await page.locator('#activity canvas').nth(3).waitFor();

  const button = page.locator(`[data-node=${first}]`).getByRole('button', { name: 'Make primary' });
  await openDialog(button);
  await page.getByLabel('Password').fill('a wrong password');
  await page.keyboard.press('Enter');
  await page.getByText('The user name or the password is wrong.').waitFor();
  await page.keyboard.press('Escape');
  expect((await cluster.leader()).node).toBe(second);

  await signIn(page, password('administrator'));
  {
    await using administrator = await logIn('administrator', password('administrator'));
    await administrator.query('CREATE USER ? IDENTIFIED BY ?', [markup, 'any password']);
    await using _session = await logIn(markup, 'any password');
    await page.getByRole('cell', { name: markup }).waitFor();
    expect(await page.locator('main img').count()).toBe(0);
  }
  await openDialog(button);
  await page.getByText(`binraft transfer ${first}`).waitFor();
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.getByRole('status').getByText(`${second} handed over to ${first}`).waitFor();
  await page.keyboard.press('Escape');
  expect((await cluster.leader()).node).toBe(first);
  [first, second] = [second, first];
  expect(browserErrors).toEqual([]);
});

test('an administrator drains a node from the page, and puts it back', async ({ skip }) => {
  if (chromiumPath === null) skip(noChromium);
  for (const [name, result, state] of [
    ['Drain', `${first} is drained.`, 'drained'],
    ['Undrain', `${first} is back in service.`, 'none'],
  ] as const) {
    await openDialog(
      page.locator(`[data-node=${first}]`).getByRole('button', { name, exact: true }),
    );
    await page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
    await page.getByRole('status').getByText(result).waitFor();
    await page.getByRole('button', { name: 'Close' }).click();
    expect((await cluster.nodeStatus(first)).drain).toBe(state);
  }
  await page
    .locator('#history')
    .getByText(`Drain of ${first} requested by administrator`)
    .waitFor();
});

test('a dialog stays open when the closing of the previous one is reported late', async ({
  skip,
}) => {
  if (chromiumPath === null) skip(noChromium);
  await openDialog(page.locator(`[data-node=${first}]`).getByRole('button', { name: 'Drain' }));
  await page.evaluate(`new Promise((resolve) => {
    const previous = document.querySelector('dialog');
    const next = document.querySelector('[data-node=${third}] button');
    previous.addEventListener('close', () => resolve());
    previous.close();
    next.disabled = false;
    next.click();
  })`);
  expect(await page.getByRole('dialog', { name: `Drain ${third}?` }).isVisible()).toBe(true);
  await page.keyboard.press('Escape');
});

test('a real Prometheus finds every metric that the rules and the dashboard name', async ({
  skip,
}) => {
  if (!hasPrometheus) skip(noPrometheus);
  const targets = cluster.nodes.map(({ adminPort }) => `127.0.0.1:${adminPort}`);
  const started = await Prometheus.start(targets, 2);
  prometheus = started;
  const queries = [...dashboardQueries(), ...alertRules().map(({ expr }) => expr)];
  for (const query of queries) await started.query(query);
  const text = await (await fetch(`http://${targets[0]}/metrics`)).text();
  const names = queries.join(' ').match(/\b(?:binraft|nodejs|process)_\w+/g) ?? [];
  const families = names.map((name) => name.replace(/_(?:bucket|count|sum)$/, ''));
  expect(families.filter((name) => !text.includes(`# TYPE ${name} `))).toEqual([]);
  const own = text.split('\n').filter((line) => /^(?:# \w+ )?binraft_/.test(line));
  const lint = spawnSync('promtool', ['check', 'metrics'], { input: `${own.join('\n')}\n` });
  expect(`${lint.stdout}${lint.stderr}`).toBe('');
});

test('without a majority, the history, the page and the alerts all say so', async () => {
  await cluster.settled();
  // The history of a node reaches the others without anybody asking for it.
  await eventually(async () => {
    const response = await fetch(`http://127.0.0.1:${cluster.node(third).adminPort}/history`);
    return (await response.text()).includes(`${second} is the primary`) || null;
  }, `${third} has copied the event`);
  for (const id of [first, second]) kill((await cluster.nodeStatus(id)).pid, 'SIGSTOP');
  const events = await untilEvent(third, `Problem unreachable on ${second}:`);
  expect(events.map(({ text }) => text)).toContain(`${second} is the primary and accepts writes`);
  await untilEvent(third, 'No writes are possible');
  const output = await mustSucceed(['history', ...askingAt(third)]);
  expect(output).toContain(`the newest events of ${second} may be missing`);
  if (browser !== undefined) {
    await headlineIs(page, 'No writes are possible');
    await page.locator(`[data-node=${second}]`).getByText('Last answered').waitFor();
    await page.locator('#problems').getByText('unreachable').first().waitFor();
  }
  for (const alert of prometheus ? ['BinraftWritesDown', 'BinraftNodeDown', 'BinraftProblem'] : [])
    await eventually(async () => (await prometheus?.firing())?.includes(alert) || null, alert);
});

test('the page of a node that has stopped shows no state as current, and links to the others', async ({
  skip,
}) => {
  if (chromiumPath === null) skip(noChromium);
  kill((await cluster.nodeStatus(third)).pid, 'SIGSTOP');
  await headlineIs(page, `No contact with ${third}`);
  const link = page.getByRole('link', { name: `Open ${second}` });
  expect(await link.getAttribute('href')).toBe(
    `http://127.0.0.1:${cluster.node(second).adminPort}/`,
  );
  expect(await page.locator('#nodes').getAttribute('class')).toBe('stale');
  expect(await page.locator('#nodes button:enabled').count()).toBe(0);
  expect(browserErrors).toEqual([]);
});

test('a report is written while all nodes are down, and has no secrets', async () => {
  await prometheus?.[Symbol.asyncDispose]();
  await cluster.killEverything();
  const report = await reportOf(['--config', join(cluster.node(third).directory, 'node.yaml')]);
  expect(report).toMatch(/## Status\n\n +Not included: no node answers/);
  expect(report).toMatch(/## History\n[\s\S]*Switchover to n\d requested[\s\S]*## Status as JSON/);
  expect(report).toMatch(new RegExp(`## Log of ${third}\\n\\n +\\{`));
  expect(report).toMatch(new RegExp(`## MySQL error log of ${third}\\n\\n +\\d{4}-`));
});

test('the history survives a crash of all nodes, and the page recovers by itself', async () => {
  await cluster.up();
  await untilEvent(first, `${third} started after a crash or a power cut`);
  const events = await untilEvent(first, `Problem unreachable on ${second} is resolved`);
  expect(events.filter(({ kind }) => kind === 'request').length).toBeGreaterThan(0);
  expect(events.filter(({ text }) => text.includes(' runs binraft '))).toHaveLength(3);
  if (browser !== undefined) await headlineIs(page, 'Writes are possible');
  const report = await reportOf(askingAt(first));
  expect(report).not.toContain('Not included');
  for (const { id } of cluster.nodes) expect(report).toContain(`## Settings of ${id}`);
});

function askingAt(id: string): string[] {
  return ['--admin', String(cluster.node(id).adminPort)];
}

async function historyAt(id: string): Promise<readonly TimelineEvent[]> {
  return (await requestHistory({ host: '127.0.0.1', port: cluster.node(id).adminPort })).events;
}

function untilEvent(id: string, start: string): Promise<readonly TimelineEvent[]> {
  return eventually(async () => {
    const events = await historyAt(id);
    return events.some(({ text }) => text.startsWith(start)) ? events : null;
  }, `the history has "${start}"`);
}

function password(account: string): string {
  return readFileSync(join(cluster.directory, `${account}.password`), 'utf8').trim();
}

async function logIn(user: string, secret: string) {
  const port = cluster.node(third).readWritePort;
  const connection = await createConnection({ host: '127.0.0.1', port, user, password: secret });
  return Object.assign(connection, { [Symbol.asyncDispose]: () => connection.end() });
}

async function reportOf(args: readonly string[]): Promise<string> {
  const path = join(cluster.directory, `report${args[0]}.md`);
  await mustSucceed(['report', ...args, '--output', path]);
  const report = readFileSync(path, 'utf8');
  const secret = readFileSync(join(cluster.directory, 'cluster.secret'), 'utf8').trim();
  for (const one of [secret, password('app'), password('administrator'), 'any password'])
    expect(report).not.toContain(one);
  return report;
}
