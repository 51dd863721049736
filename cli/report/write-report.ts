import { writeFile } from 'node:fs/promises';
import { arch, availableParallelism, release, totalmem } from 'node:os';
import type { Clock } from '../../base/clock.ts';
import { messageOf, OperationalError } from '../../base/errors.ts';
import { sizeText } from '../../base/size-text.ts';
import { visibleText } from '../../base/visible-text.ts';
import { removed } from '../../mysql-bridge/formats/sql/without-values.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { withoutValues } from '../../node/cluster/status/private-values.ts';
import { EventTimeline } from '../../node/cluster/timeline/timeline.ts';
import type { TimelineEvent } from '../../node/cluster/timeline/timeline-event.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { readPassword } from '../../node/config/secret-files.ts';
import { loadTimeline } from '../../node/directory/timeline-file.ts';
import { packageVersion } from '../../node/version.ts';
import { type AdminAddress, fetchCluster, fetchLatency } from '../client/admin-client.ts';
import { isThisMachine } from '../client/administrator.ts';
import { eventLine, historyHeader } from '../history/history-text.ts';
import { requestHistory } from '../history/request-history.ts';
import { renderStatus } from '../status/status-table.ts';
import { renderHeadline, renderProblems } from '../text/status-text.ts';
import type { Terminal } from '../text/terminal.ts';
import { hostSections, type ReportSection } from './host-sections.ts';
import { redactText, redactValue } from './redact.ts';

export interface BugReportOptions {
  readonly admin: AdminAddress;
  /** The `node.yaml` of this host; null if there is none. */
  readonly configFile: string | null;
  readonly output: string;
}

/** A shorter password would also match ordinary words. No password is logged in the first place. */
const secretLengthMin = 8;

/**
 * Writes one Markdown file for a bug report. A part that cannot be read is replaced with the
 * reason, so the command also works while nodes are down.
 */
export async function writeBugReport(
  { admin, configFile, output }: BugReportOptions,
  { terminal, clock }: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<void> {
  const cluster = fetchCluster(admin).then(withoutValues);
  const known = await cluster.catch(() => null);
  const files = new Set([configFile ?? [], await localConfigFiles(admin, known)].flat());
  // Without a cluster, there is nothing to report but why no node answers.
  if (files.size === 0) await cluster;
  const { configs, failed } = readConfigs(files);
  const sections = [
    ...clusterSections(admin, cluster, { nowMs: clock.wallMs(), configs }),
    ...configs.flatMap(hostSections),
    ...failed,
  ];
  const parts = [`# binraft bug report\n\n${hostText(clock.wallMs())}`];
  for (const { title, read } of sections) {
    const text = await read().catch((thrown) => {
      const reason = redactText(messageOf(thrown));
      terminal.line(`not included: ${title}: ${reason}`);
      return `Not included: ${reason}`;
    });
    // Indented, because the text may contain the backticks that would end a fenced block.
    parts.push(`## ${title}\n\n${text.trimEnd().replaceAll(/^(?=.)/gm, '    ')}`);
  }
  const secrets = configs.flatMap(secretsOf);
  const report = secrets.reduce((all, one) => all.replaceAll(one, removed), parts.join('\n\n'));
  await writeFile(output, `${visibleText(report)}\n`, { mode: 0o600, flag: 'wx' }).catch(
    (cause) => {
      const message = `cannot write the report: ${messageOf(cause)}; give another file with --output`;
      throw new OperationalError('REPORT_NOT_WRITTEN', message, { cause });
    },
  );
  const nodes = configs.map(({ node }) => node).join(', ') || 'no node';
  terminal.line(`Wrote ${output}, with the settings and logs of ${nodes}.`);
  terminal.line('Passwords, statements and values of rows are removed. Names of hosts, accounts');
  terminal.line('and tables are not, so read the report before you share it.');
}

function hostText(nowMs: number): string {
  const machine = `${availableParallelism()} processors and ${sizeText(totalmem())} of memory`;
  return `Written at ${new Date(nowMs).toISOString()} by binraft ${packageVersion} on Node ${process.version}, Linux ${release()} ${arch()}, with ${machine}.`;
}

/** The paths that nodes report are used only for nodes on this machine. */
async function localConfigFiles(
  admin: AdminAddress,
  cluster: ClusterStatus | null,
): Promise<string[]> {
  if (cluster === null || !(await isThisMachine(admin.host))) return [];
  const files: string[] = [];
  for (const member of cluster.nodes) {
    const isReached = member.kind === 'reached';
    const file = (isReached ? member.status.files : member.lastSeen?.files)?.config;
    const address = (isReached ? member.status.admin : member.address) ?? '';
    const host = address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
    const isHere =
      member.id === cluster.askedNode ||
      (host !== '' && (await isThisMachine(host).catch(() => false)));
    if (file && isHere) files.push(file);
  }
  return files;
}

function readConfigs(files: Iterable<string>): { configs: NodeConfig[]; failed: ReportSection[] } {
  const configs = new Map<string, NodeConfig>();
  const failed: ReportSection[] = [];
  for (const file of files) {
    try {
      const config = readNodeConfig(file);
      configs.set(config.dataDirectory, config);
    } catch (thrown) {
      failed.push({ title: `Settings in ${file}`, read: () => Promise.reject(thrown) });
    }
  }
  return { configs: [...configs.values()], failed };
}

function clusterSections(
  admin: AdminAddress,
  cluster: Promise<ClusterStatus>,
  { nowMs, configs }: { readonly nowMs: number; readonly configs: readonly NodeConfig[] },
): ReportSection[] {
  const display = { colours: false, columns: null, nowMs };
  const status = async (): Promise<string> => {
    const summary = redactValue(summarize(await cluster, nowMs)) as ReturnType<typeof summarize>;
    const table = renderStatus(await cluster, display);
    return [
      renderHeadline(summary, display),
      table,
      renderProblems(summary.problems, display),
    ].join('\n\n');
  };
  const history = async (): Promise<string> => {
    const events = await historyOf(admin, configs[0]);
    const lines = events.map((event) =>
      eventLine({ ...event, text: redactText(event.text) }, display),
    );
    return [historyHeader(nowMs, display), ...lines].join('\n');
  };
  return [
    { title: 'Status', read: status },
    { title: 'History', read: history },
    {
      title: 'Status as JSON',
      read: async () => JSON.stringify(redactValue(await cluster), null, 2),
    },
    { title: 'Latency as JSON', read: async () => JSON.stringify(await fetchLatency(admin)) },
  ];
}

/** If no node answers, the history is read from the data directory. */
async function historyOf(
  admin: AdminAddress,
  config: NodeConfig | undefined,
): Promise<readonly TimelineEvent[]> {
  try {
    return (await requestHistory(admin)).events;
  } catch (thrown) {
    if (config === undefined) throw thrown;
    const timeline = new EventTimeline({ self: config.node, run: '', clock: { wallMs: () => 0 } });
    await loadTimeline(config.dataDirectory, timeline);
    return timeline.events;
  }
}

function secretsOf({ accounts, backup }: NodeConfig): string[] {
  const { clusterSecretFile, app, administrator, binlog } = accounts;
  const passwordFiles = [app, administrator, binlog].map((account) => account?.passwordFile);
  const files = [clusterSecretFile, `${clusterSecretFile}.old`, backup?.keyFile, ...passwordFiles];
  const secrets = files.flatMap((file) => {
    try {
      return file ? readPassword(file) : [];
    } catch {
      return [];
    }
  });
  return secrets.filter(({ length }) => length >= secretLengthMin);
}
