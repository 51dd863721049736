import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { fetchCluster } from '../../../cli/client/admin-client.ts';
import { type ClusterSummary, summarize } from '../../../node/cluster/status/cluster-summary.ts';
import { type NodeStatus, reachedOf } from '../../../node/cluster/status/node-status.ts';
import { runCommand } from '../../support/run-command.ts';
import type { FaultNode } from '../site.ts';

// The places where an operator looks: `binraft status` and the web page, on every node.

const pageTimeoutMs = 60_000;
const pollMs = 1000;

export function adminOf({ host, adminPort }: FaultNode): string {
  return `${host}:${adminPort}`;
}

/** Asks once a second, because each question makes all nodes work. Null if time runs out. */
export async function within<Answer>(
  ms: number,
  ask: () => Promise<Answer | null>,
): Promise<Answer | null> {
  const endMs = performance.now() + ms;
  for (;;) {
    const answer = await ask();
    if (answer !== null || performance.now() > endMs) return answer;
    await delay(pollMs);
  }
}

export interface NodeView extends ClusterSummary {
  readonly statuses: readonly NodeStatus[];
}

/** The cluster as each node that answers sees it. */
export async function viewsOf(nodes: readonly FaultNode[]): Promise<NodeView[]> {
  const clusters = await Promise.all(
    nodes.map(({ host, adminPort: port }) => fetchCluster({ host, port }).catch(() => null)),
  );
  return clusters.flatMap((cluster) =>
    cluster === null ? [] : { ...summarize(cluster, Date.now()), statuses: reachedOf(cluster) },
  );
}

/** The primary, if every node sees all servers serve, no problem, and a node to spare. */
export async function healthyPrimary(nodes: readonly FaultNode[]): Promise<string | null> {
  const healthy = (await viewsOf(nodes)).filter(
    ({ problems, failuresSurvived, statuses }) =>
      problems.length === 0 &&
      failuresSurvived > 0 &&
      statuses.every(({ mysql }) => mysql.health === 'ok'),
  );
  return healthy.length === nodes.length ? (healthy[0]?.primary ?? null) : null;
}

/** What `binraft status` prints, without the table of disk usage; null if the node is down. */
export async function statusText(node: FaultNode): Promise<string | null> {
  const { status, output } = await runCommand(['status', '--admin', adminOf(node)]);
  if (status === 1) return null;
  const paragraphs = output.trim().split('\n\n');
  return paragraphs.filter((paragraph) => !/^node +data /.test(paragraph)).join('\n\n');
}

/** The web page of each node, open in a real browser. */
export class OpenPages implements AsyncDisposable {
  readonly #browser: Browser;
  readonly #pages = new Map<string, Page>();

  constructor(browser: Browser) {
    this.#browser = browser;
  }

  async open(node: FaultNode): Promise<Page> {
    const known = this.#pages.get(node.id);
    if (known !== undefined) return known;
    const page = await this.#browser.newPage({ viewport: { width: 1120, height: 800 } });
    this.#pages.set(node.id, page);
    page.setDefaultTimeout(pageTimeoutMs);
    await page.goto(`http://${adminOf(node)}/`);
    await page.locator('#nodes').waitFor();
    return page;
  }

  /** The headline, the problems and the notices in one line, as soon as they match. */
  async text(node: FaultNode, expected: readonly RegExp[]): Promise<string> {
    const page = await this.open(node);
    let text = '';
    await within(pageTimeoutMs, async () => {
      const parts = await page.locator('#headline, #problems li, .notice').allInnerTexts();
      text = parts.join(' | ').replaceAll(/\s+/g, ' ');
      return expected.every((pattern) => pattern.test(text)) || null;
    });
    return text;
  }

  async takePictures(directory: string, name: string): Promise<void> {
    for (const [id, page] of this.#pages)
      await page.screenshot({ path: join(directory, `${name}-${id}.png`), fullPage: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const page of this.#pages.values()) await page.close();
    this.#pages.clear();
  }
}
