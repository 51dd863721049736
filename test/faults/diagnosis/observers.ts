import type { Browser } from 'playwright-core';
import { type ClusterSummary, summarize } from '../../../cluster/status/cluster-summary.ts';
import { fetchCluster } from '../../../tools/client/admin-client.ts';
import { chromiumPath, launchBrowser, noChromium } from '../../support/browser.ts';
import { hasPrometheus, noPrometheus, Prometheus } from '../../support/prometheus.ts';
import { runCommand } from '../../support/run-command.ts';
import type { FaultNode } from '../site.ts';

/** The alert rules wait this many times less than they do as shipped. */
export const alertSpeed = 20;
const pageTimeoutMs = 30_000;

/** The three places where an operator looks: `binraft status`, the web page and the alerts. */
export class Observers implements AsyncDisposable {
  readonly #prometheus: Prometheus | null;
  readonly #browser: Browser | null;

  private constructor(prometheus: Prometheus | null, browser: Browser | null) {
    this.#prometheus = prometheus;
    this.#browser = browser;
  }

  /** Leaves out what is not installed, and tells `print` why. */
  static async start(
    nodes: readonly FaultNode[],
    print: (line: string) => void,
  ): Promise<Observers> {
    if (!hasPrometheus) print(`Alerts are not shown: ${noPrometheus}`);
    if (chromiumPath === null) print(`The page is not shown: ${noChromium}`);
    const browser = chromiumPath === null ? null : await launchBrowser();
    const targets = nodes.map(adminOf);
    return new Observers(
      hasPrometheus ? await Prometheus.start(targets, alertSpeed) : null,
      browser,
    );
  }

  /** Null if the node does not answer. */
  async summary({ host, adminPort: port }: FaultNode): Promise<ClusterSummary | null> {
    const cluster = await fetchCluster({ host, port }).catch(() => null);
    return cluster && summarize(cluster, Date.now());
  }

  /** What the command prints, without the table of disk usage. */
  async status(node: FaultNode): Promise<string> {
    const { output } = await runCommand(['status', '--admin', adminOf(node)]);
    const paragraphs = output.trim().split('\n\n');
    return paragraphs.filter((paragraph) => !/^node +data /.test(paragraph)).join('\n\n');
  }

  /** The page's headline and the codes of its problems, in one line. */
  async page(node: FaultNode): Promise<string> {
    if (this.#browser === null) return 'not shown';
    await using page = await this.#browser.newPage();
    page.setDefaultTimeout(pageTimeoutMs);
    try {
      await page.goto(`http://${adminOf(node)}/`);
      await page.getByRole('heading', { level: 1, name: /writes|lead/i }).waitFor();
    } catch {
      return 'it does not load';
    }
    const texts = await page.locator('#headline, li.card h3 code').allInnerTexts();
    return texts.map((text) => text.replaceAll(/\s*\n\s*/g, ' | ')).join(' | ');
  }

  /** Null without Prometheus. */
  async alerts(): Promise<readonly string[] | null> {
    return (await this.#prometheus?.firing()) ?? null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser?.close();
    await this.#prometheus?.[Symbol.asyncDispose]();
  }
}

function adminOf({ host, adminPort }: FaultNode): string {
  return `${host}:${adminPort}`;
}
