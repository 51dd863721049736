import type { Browser } from 'playwright-core';
import { messageOf } from '../../../base/errors.ts';
import type { Problem } from '../../../node/cluster/status/problems.ts';
import type { SteadyLoad } from '../../monitoring/steady-load.ts';
import { alertRules, type Prometheus } from '../../support/prometheus.ts';
import type { RunningSite } from '../site/start-site.ts';
import { type MadeFault, type NamedFault, secondsSince } from './faults.ts';
import {
  healthyPrimary,
  type NodeView,
  OpenPages,
  statusText,
  viewsOf,
  within,
} from './observers.ts';
import { typeCommand } from './suggested-command.ts';

/** A dead backup is reported after a minute, and disk space is measured once a minute. */
const noticedMsMax = 120_000;
export const healedMsMax = 180_000;

export interface TrialSetting {
  readonly site: RunningSite;
  readonly load: SteadyLoad;
  readonly prometheus: Prometheus;
  readonly browser: Browser;
  readonly out: string;
  /** Where to put a screenshot of each page. */
  readonly pictures: string | undefined;
  print(line: string): void;
}

/** A row of the final table. */
export interface TrialResult {
  readonly named: string;
  readonly alerts: readonly string[];
  readonly repair: string;
  /** The expectations that were not met. */
  readonly failures: readonly string[];
}

/** Makes one fault, prints what an operator sees, and repairs it as the operator is told to. */
export class Trial {
  readonly #name: string;
  readonly #fault: NamedFault;
  readonly #setting: TrialSetting;
  readonly #failures: string[] = [];

  constructor(name: string, fault: NamedFault, setting: TrialSetting) {
    this.#name = name;
    this.#fault = fault;
    this.#setting = setting;
  }

  /** `leader` is the primary of the healthy cluster. */
  async run(leader: string): Promise<TrialResult> {
    const { site, load, prometheus, browser, out, print } = this.#setting;
    await within(noticedMsMax, async () => (await prometheus.firing()).length === 0 || null);
    const pages = new OpenPages(browser);
    // The page of a node that is down cannot be loaded, but one that is open must say so.
    if (this.#fault.stopsNodes) for (const node of site.nodes) await pages.open(node);
    const follower = site.nodes.find(({ id }) => id !== leader)?.id ?? '';
    load.takeLongestPauseMs();
    const made = await this.#fault.make({ site, leader, follower, out });
    const begunMs = performance.now();
    print(`Fault: ${made.detail}.`);
    const reaction = made.reaction?.catch((thrown) => this.#fail(messageOf(thrown)));

    const named = await this.#awaitDiagnosis(begunMs);
    print(`Named as: ${named}.`);
    if (reaction !== undefined) print(`Reaction: ${await reaction}.`);
    await this.#readEveryNode(pages).finally(() => pages[Symbol.asyncDispose]());
    await this.#awaitAlerts(begunMs);
    const repair = await this.#repair(made);
    const alerts = await this.#firedSince(begunMs);
    this.#checkAlerts(alerts);
    print(`Repair: ${repair}.\nAlerts: ${alerts.join(', ')}`);
    print(`Longest pause between commits: ${(load.takeLongestPauseMs() / 1000).toFixed(1)} s`);
    return { named, alerts, repair, failures: this.#failures };
  }

  #fail(what: string): string {
    this.#failures.push(what);
    this.#setting.print(`FAILED: ${what}`);
    return 'FAILED';
  }

  async #awaitDiagnosis(begunMs: number): Promise<string> {
    const { says, code, stopsWrites = false } = this.#fault;
    const namesIt = ({ problems, notices = [], areWritesPossible }: NodeView): boolean => {
      const texts = [
        ...problems.map(({ text, command }) => `${text} ${command}`),
        ...notices.map(({ text }) => text),
      ];
      return areWritesPossible !== stopsWrites && texts.some((text) => says.test(text));
    };
    const isNamed = await within(noticedMsMax, async () => {
      const views = await viewsOf(this.#setting.site.nodes);
      return (views.length > 0 && views.every(namesIt)) || null;
    });
    if (isNamed === null) return this.#fail('not every node names the fault');
    return `${code ?? 'a note'} after ${secondsSince(begunMs)}`;
  }

  async #readEveryNode(pages: OpenPages): Promise<void> {
    const { site, pictures, print } = this.#setting;
    const { says, stopsWrites, stopsNodes } = this.#fault;
    const truth = [stopsWrites ? /^No writes/ : /^Writes are possible/, says];
    for (const node of site.nodes) {
      const status = await statusText(node);
      print(`\n$ binraft status    # on ${node.id}\n${indented(status ?? 'The node is down.')}`);
      const line = status?.replaceAll(/(?: \\)?\s+/g, ' ');
      if (line === undefined ? !stopsNodes : !truth.every((pattern) => pattern.test(line)))
        this.#fail(`the status on ${node.id} is wrong`);
      const expected = status === null ? [/^No contact with/] : truth;
      const page = await pages.text(node, expected).catch(messageOf);
      print(`  The page of ${node.id}: ${page}`);
      if (!expected.every((pattern) => pattern.test(page)))
        this.#fail(`the page of ${node.id} is wrong`);
    }
    if (pictures !== undefined) await pages.takePictures(pictures, this.#name);
    print('');
  }

  #firedSince(monotonicMs: number): Promise<string[]> {
    return this.#setting.prometheus.firing(Math.ceil((performance.now() - monotonicMs) / 1000));
  }

  async #awaitAlerts(begunMs: number): Promise<void> {
    await within(noticedMsMax, async () => {
      const fired = await this.#firedSince(begunMs);
      return this.#fault.alerts.every((alert) => fired.includes(alert)) || null;
    });
  }

  /** Other warnings may fire, but nobody must be woken up for a wrong reason. */
  #checkAlerts(fired: readonly string[]): void {
    const { alerts: expected, stopsWrites } = this.#fault;
    for (const { alert, labels } of alertRules()) {
      const isExpected = expected.includes(alert);
      if (isExpected && !fired.includes(alert)) this.#fail(`${alert} did not fire`);
      // The nodes of a lost majority come back one at a time.
      const isTrue = isExpected || (stopsWrites === true && alert === 'BinraftNoFailureToSpare');
      if (!isTrue && labels.severity === 'critical' && fired.includes(alert))
        this.#fail(`${alert} fired`);
    }
  }

  async #repair({ launcher, removeCause }: MadeFault): Promise<string> {
    const { site, print } = this.#setting;
    const { code, commandShows } = this.#fault;
    const [view] = await viewsOf(site.nodes);
    const problems: readonly Problem[] = view?.problems.filter((one) => one.code === code) ?? [];
    if (code !== null && problems.length === 0) this.#fail(`${code} is gone before the repair`);
    await using commands = new AsyncDisposableStack();
    for (const problem of problems) {
      print(`$ ${problem.command}    # on ${problem.nodes[0]}`);
      const { output } = commands.use(await typeCommand(problem, site, launcher));
      print(indented(output));
      if (commandShows?.test(output) === false) this.#fail('the command does not show the cause');
    }
    await removeCause?.().catch((thrown) => this.#fail(messageOf(thrown)));
    const begunMs = performance.now();
    if ((await within(healedMsMax, () => healthyPrimary(site.nodes))) === null)
      return this.#fail('the cluster is not healthy again');
    const healed = `healthy after ${secondsSince(begunMs)}`;
    if (code === null) return 'none needed';
    if (removeCause === undefined) return `the command; ${healed}`;
    return `${commandShows ? 'the command shows the cause' : 'by hand'}; ${healed}`;
  }
}

function indented(text: string): string {
  return text.replaceAll(/^(?=.)/gm, '  ');
}
