import { fileURLToPath } from 'node:url';
import { quoteForShell } from '../../../base/shell-quote.ts';
import type { Problem } from '../../../cluster/status/problems.ts';
import { eventually } from '../../support/eventually.ts';
import { runTool } from '../site/run-tool.ts';
import type { RunningSite } from '../site/start-site.ts';
import type { NamedFault } from './faults.ts';
import type { Observers } from './observers.ts';

const main = fileURLToPath(new URL('../../../cli/main.ts', import.meta.url));
/** A dead backup is reported after a minute. */
const namedMsMax = 120_000;
const alertMsMax = 60_000;
const healedMsMax = 240_000;

export interface TrialSetting {
  readonly site: RunningSite;
  readonly observers: Observers;
  readonly out: string;
  print(line: string): void;
}

export interface TrialResult {
  /** The code that all nodes which answer report, and after how long. */
  readonly named: string;
  readonly alerts: string;
  readonly repairedBy: string;
  readonly isSound: boolean;
}

/** Makes one fault, prints what an operator sees, and repairs it as the operator is told to. */
export async function tryFault(fault: NamedFault, setting: TrialSetting): Promise<TrialResult> {
  const { site, observers, out, print } = setting;
  const leader = await eventually(() => healthyLeader(setting), 'it is healthy', healedMsMax);
  await within(alertMsMax, async () => ((await observers.alerts())?.length ? null : true));
  const follower = site.nodes.find(({ id }) => id !== leader)?.id ?? '';
  const made = await fault.make({ site, leader, follower, out });
  const begunMs = performance.now();
  const elapsed = (): string => `${Math.round((performance.now() - begunMs) / 1000)} s`;
  print(`Fault: ${made.detail}.`);

  const isExpected = fault.codes.length > 0;
  const problem = isExpected ? await within(namedMsMax, () => namedByAll(fault, setting)) : null;
  const named = problem === null ? 'no problem' : `${problem.code} after ${elapsed()}`;
  const hasMoved =
    fault.movesLeader && (await within(namedMsMax, () => otherPrimary(leader, setting)));
  if (fault.movesLeader)
    print(`The primary ${hasMoved ? 'moved' : 'DID NOT move'} within ${elapsed()}.`);
  await printViews(setting);
  const alerts = await within(isExpected ? alertMsMax : 0, async () => {
    const firing = await observers.alerts();
    return firing?.length === 0 ? null : (firing?.join(', ') ?? 'not shown');
  });
  print(`Alerts: ${alerts ?? 'none'}`);

  const repairedBy = await repair(problem, made.repair, setting);
  print(`Repaired by: ${repairedBy ?? 'NOTHING'}`);
  const isSound = repairedBy !== null && isExpected === (problem !== null) && hasMoved !== null;
  return { named, alerts: alerts ?? 'none', repairedBy: repairedBy ?? 'nothing', isSound };
}

async function printViews({ site, observers, print }: TrialSetting): Promise<void> {
  const texts = await Promise.all(site.nodes.map((node) => observers.status(node)));
  for (const [at, node] of site.nodes.entries()) {
    print(`\n$ binraft status    # on ${node.id}\n${indented(texts[at] ?? '')}`);
    print(`  The page of ${node.id}: ${await observers.page(node)}`);
  }
  print('');
}

/** Tries the suggested command, then the advice. Returns what made the cluster healthy. */
async function repair(
  problem: Problem | null,
  followAdvice: () => Promise<unknown>,
  setting: TrialSetting,
): Promise<string | null> {
  const isHealedIn = async (ms: number): Promise<boolean> =>
    (await within(ms, () => healthyLeader(setting))) !== null;
  const canRepair = problem !== null && (await runSuggested(problem, setting));
  if (await isHealedIn(canRepair || problem === null ? healedMsMax : 0)) {
    if (!canRepair) await followAdvice();
    return canRepair ? 'the command' : 'itself';
  }
  await followAdvice();
  return (await isHealedIn(healedMsMax)) ? 'the advice' : null;
}

/** Runs the command on the node's host. Returns false for a command that only shows something. */
async function runSuggested(problem: Problem, { site, print }: TrialSetting): Promise<boolean> {
  const { command, nodes } = problem;
  const [id = ''] = nodes;
  print(`$ ${command}    # on ${id}`);
  if (command.startsWith('binraft node ')) {
    site.revive(id);
    return true;
  }
  // It would set the clock of this machine, not the simulated clock of the node.
  if (command.startsWith('sudo timedatectl ')) {
    await site.clocks?.reset(id);
    print('  (The simulated clock is reset in its place.)');
    return true;
  }
  const line = command.replace(
    /^binraft /,
    `${quoteForShell(process.execPath)} ${quoteForShell(main)} `,
  );
  const onHost = ['--net', '--target', String(site.sidecarPid(id))];
  const { output, errors } = await runTool('nsenter', [...onHost, 'sh', '-c', line]);
  print(indented(`${output}${errors}`.trim()));
  return false;
}

/** The problem, once every node that answers reports it. */
async function namedByAll(
  { codes, says = /./ }: NamedFault,
  { site, observers }: TrialSetting,
): Promise<Problem | null> {
  const summaries = await Promise.all(site.nodes.map((node) => observers.summary(node)));
  const isIt = ({ code, text }: Problem): boolean => codes.includes(code) && says.test(text);
  const found = summaries.flatMap((summary) =>
    summary === null ? [] : [summary.problems.find(isIt) ?? null],
  );
  return found.includes(null) ? null : (found[0] ?? null);
}

/** The primary, if no node reports a problem and one node may fail. */
async function healthyLeader({ site, observers }: TrialSetting): Promise<string | null> {
  const summaries = await Promise.all(site.nodes.map((node) => observers.summary(node)));
  const isHealthy = summaries.every(
    (summary) => summary?.problems.length === 0 && summary.failuresSurvived > 0,
  );
  return isHealthy ? (summaries[0]?.primary ?? null) : null;
}

async function otherPrimary(former: string, { site }: TrialSetting): Promise<true | null> {
  const others = site.nodes.filter(({ id }) => id !== former);
  const statuses = await Promise.all(others.map(({ id }) => site.status(id)));
  return statuses.some((status) => status?.proxy.isGateOpen) || null;
}

/** Asks at least once. Null if there is no answer in time. */
async function within<Answer>(
  ms: number,
  ask: () => Promise<Answer | null>,
): Promise<Answer | null> {
  return (
    (await ask()) ?? (ms === 0 ? null : await eventually(ask, 'it is so', ms).catch(() => null))
  );
}

function indented(text: string): string {
  return text.replaceAll(/^(?=.)/gm, '  ');
}
