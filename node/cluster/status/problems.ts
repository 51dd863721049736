import { quoteForShell } from '../../../base/shell-quote.ts';
import type { NodeFiles } from './node-files.ts';

/** The whole cluster is down, or its data is in doubt. */
const errorCodes = [
  'two-leaders',
  'no-majority',
  'last-copy',
  'not-bootstrapped',
  'nodes-differ',
] as const;
/** First a node is lost, then clients are refused, then a reserve is lost. Causes lead effects. */
const warningCodes = [
  'disk-full',
  'disk-fault',
  'log-damaged',
  'pages-damaged',
  'wrong-secret',
  'other-secret',
  'other-history',
  'other-version',
  'refused',
  'port-taken',
  'unreachable',
  'server-down',
  'server-hangs',
  'stands-still',
  'no-app-account',
  'open-files',
  'sessions-full',
  'breaker-open',
  'dns',
  'link-cut',
  'not-admitted',
  'applier-waits',
  'other',
  'other-options',
  'members-differ',
  'refused-schema',
  'audit-log',
  'backup-gap',
  'backup-proof',
  'backup-late',
  'move-stalled',
  'disk-fills',
  'behind',
  'slow-disk',
  'no-snapshot',
  'password-file',
  'certificate-expires',
  'secret-change',
  'wrong-clock',
  'housekeeping',
  'not-compared',
  'account-hosts',
  'account-settings',
] as const;
/** Work in progress, and states that an operator has chosen. */
const infoCodes = ['restoring', 'seeding', 'drill', 'drained', 'removed', 'even-voters'] as const;

export type ProblemCode = (typeof errorCodes | typeof warningCodes | typeof infoCodes)[number];
/**
 * What can be wrong with a cluster, as far as `binraft status` tells it apart, the worst first.
 * Each has a heading in `docs/operating/status.md`.
 */
export const problemCodes: readonly ProblemCode[] = [...errorCodes, ...warningCodes, ...infoCodes];

/** A problem that a node has detected in itself. */
export interface OwnProblem {
  readonly code: ProblemCode;
  /** A description with the relevant values. It does not name the node. */
  readonly text: string;
}

/** Something that an operator should know or act on. */
export interface Problem {
  readonly code: ProblemCode;
  readonly level: 'error' | 'warn' | 'info';
  /** The nodes that have the problem. */
  readonly nodes: readonly string[];
  /** What was observed, and why. */
  readonly text: string;
  /** What to do. */
  readonly advice: string;
  /** The next thing to type, on the machine of the first of `nodes`. */
  readonly command: string;
}

/** What a suggested command needs to know about a node. */
export interface CommandContext {
  readonly pid: number | null;
  /** `HOST:PORT` of its admin port. */
  readonly admin: string | null;
  readonly files: NodeFiles | null;
}

interface Remedy {
  readonly advice: string;
  readonly command: (context: CommandContext, nodes: readonly string[]) => string;
}

const ask =
  (command: string) =>
  ({ admin }: CommandContext): string =>
    `binraft ${command}${admin === null ? '' : ` --admin ${admin}`}`;
const restart = ({ pid }: CommandContext): string => `kill ${pid ?? 'PID'}`;
const readServerLog = ({ files }: CommandContext): string =>
  `tail -n 20 ${quoteForShell(files?.mysqldLog ?? 'mysql/log/mysqld.log')}`;
const runDoctor = ({ files }: CommandContext): string =>
  `binraft doctor --config ${quoteForShell(files?.config ?? 'node.yaml')}`;
/** The log and MySQL may have disks of their own. */
const showFreeSpace = ({ files }: CommandContext): string => {
  const data = quoteForShell(files?.data ?? '.');
  return `df -h ${data} ${data}/*/`;
};
const startAgain = 'stop the node; systemd or `binraft up` restarts it';

/** The advice and the next command for each problem. */
const remedies: Readonly<Record<ProblemCode, Remedy>> = {
  'two-leaders': {
    advice: 'Compare this with the status that the other leader reports:',
    command: ask('status'),
  },
  refused: {
    advice: `Make its node.yaml match those of the other nodes, then ${startAgain}:`,
    command: restart,
  },
  'other-version': {
    advice: 'Install the same version on all nodes. To see the installed version:',
    command: () => 'binraft --version',
  },
  unreachable: {
    advice: 'Check its host and the network. If the node is not running, start it:',
    command: ({ files }) => `binraft node --config ${quoteForShell(files?.config ?? 'node.yaml')}`,
  },
  'link-cut': {
    advice: 'Both nodes are running. Check firewalls and routes between them. To test each port:',
    command: runDoctor,
  },
  dns: {
    advice:
      'Repair DNS before you move, replace or add a node, because new addresses cannot be found. To test the names:',
    command: runDoctor,
  },
  'no-majority': {
    advice:
      'Start the other nodes, or repair the network. Only if they are lost for good, stop this node and follow docs/operating/disaster-recovery.md. This shows what may be lost, and changes nothing:',
    command: ({ files }) => `binraft recover ${quoteForShell(files?.data ?? 'data')} --plan`,
  },
  'last-copy': {
    advice:
      'Start any node that is missing. Otherwise keep this data, with whatever was written to it outside the log (docs/operating/last-copy.md):',
    command: (context, [node]) => ask(`repair --keep ${node}`)(context),
  },
  'even-voters': {
    advice: 'Remove a node, or add one. A witness needs no MySQL:',
    command: () => 'binraft invite NAME --host HOST --witness',
  },
  drained: {
    advice: 'When the maintenance is over, put it back into service:',
    command: (context, [node]) => ask(`undrain ${node}`)(context),
  },
  'wrong-clock': {
    advice: 'NOW() jumps by this much after a failover. Synchronize the clock with NTP:',
    command: () => 'sudo timedatectl set-ntp true',
  },
  'slow-disk': {
    advice:
      'It leads only if no faster node can. Check the disk, and what else uses it. To measure it again:',
    command: runDoctor,
  },
  'other-secret': {
    advice: `If the secret was changed without this node, rename its file to cluster.secret.old. Copy the cluster secret from another node, then ${startAgain}:`,
    command: restart,
  },
  'other-history': {
    advice:
      'Stop it, move its data aside, and start it empty; it then copies the data of the cluster (docs/operating/status.md#other-history). Then check again:',
    command: ask('status'),
  },
  'other-options': {
    advice: `Set the same values as on the other nodes, then ${startAgain}:`,
    command: restart,
  },
  'wrong-secret': {
    advice: `Restore the previous cluster secret: as cluster.secret.old, if the other nodes have the new one. Then ${startAgain}:`,
    command: restart,
  },
  'secret-change': {
    advice: 'Continue with docs/operating/passwords.md. To list the secret files:',
    command: ({ files }) => `ls -l ${quoteForShell(files?.clusterSecret ?? 'cluster.secret')}*`,
  },
  'disk-full': {
    advice: 'Free or add disk space; the node then recovers. To see the free space:',
    command: showFreeSpace,
  },
  'disk-fault': {
    advice: 'Check the disk; the node recovers once writes succeed. To see the free space:',
    command: showFreeSpace,
  },
  'server-hangs': {
    advice:
      "If this lasts, the node restarts MySQL. Check the host's load and memory, and read MySQL's log:",
    command: readServerLog,
  },
  housekeeping: {
    advice: "Clients are served, and the node tries again. Remove the cause, or read MySQL's log:",
    command: readServerLog,
  },
  'disk-fills': {
    advice: 'Add disk space, or see above what retains the log. To see the free space:',
    command: showFreeSpace,
  },
  'port-taken': {
    advice: 'Stop the process that uses the port; the node then recovers. To find it:',
    command: () => 'ss -ltnp',
  },
  'server-down': {
    advice: 'The node keeps restarting MySQL. To read the MySQL error log:',
    command: readServerLog,
  },
  'applier-waits': {
    advice: 'Replication resumes when the cause is gone. To read the MySQL error log:',
    command: readServerLog,
  },
  behind: {
    advice:
      'It catches up when the cause is gone: a reader that holds a lock, a large transaction or a long ALTER TABLE. To see which client a connection belongs to:',
    command: ask('sessions'),
  },
  'nodes-differ': {
    advice: 'Decide whose data to keep: see docs/operating/repair.md. To see the choices:',
    command: ask('repair'),
  },
  'pages-damaged': {
    advice:
      'Check the disk and the memory of its host, and see docs/operating/repair.md. To follow the repair:',
    command: ask('status'),
  },
  'not-compared': {
    advice:
      'The nodes may differ in what was not compared: see docs/operating/check.md. To try again:',
    command: ask('check'),
  },
  'no-app-account': {
    advice: 'The node keeps retrying. A switchover to another node may help:',
    command: ask('transfer'),
  },
  'password-file': {
    advice: 'The account keeps its password until you correct the file. Then check again:',
    command: ask('status'),
  },
  'certificate-expires': {
    advice:
      'Replace the files tls.certificateFile and tls.keyFile; the node needs no restart. Then check again:',
    command: ask('status'),
  },
  'account-hosts': {
    advice:
      'Set mysql.clientAddresses on all nodes for accounts with an address or a network, rename accounts with a host name, or change a TLS requirement to REQUIRE SSL (docs/operating/status.md). Then check again:',
    command: ask('status'),
  },
  'refused-schema': {
    advice:
      'Until then the nodes can come to differ. Save the definition, and change or remove it on the read-write port (docs/developing/refused-schemas.md). Then check again:',
    command: ask('status'),
  },
  'account-settings': {
    advice:
      'Correct it with ALTER USER … ATTRIBUTE (docs/operating/account-limits.md). Then check again:',
    command: ask('status'),
  },
  'open-files': {
    advice:
      'Open sessions are served. Raise the limit, or lower proxy.sessionsMax. To see what it needs:',
    command: runDoctor,
  },
  'sessions-full': {
    advice: 'The administrator can still log in and KILL sessions. To see whose they are:',
    command: ask('sessions'),
  },
  'breaker-open': {
    advice: 'It closes by itself when statements end in time again. To list the sessions:',
    command: ask('sessions'),
  },
  drill: {
    advice: 'It ends by itself; docs/developing/drills.md says how to end it earlier. To check:',
    command: ask('status'),
  },
  'not-admitted': {
    advice: 'Start the other nodes; this node then joins automatically. To check:',
    command: ask('status'),
  },
  'not-bootstrapped': {
    advice:
      'If this cluster had data, bring back its volumes or start from a backup (docs/operating/declared-members.md). To create a new, empty cluster:',
    command: ({ files }) =>
      `binraft bootstrap --config ${quoteForShell(files?.config ?? 'node.yaml')}`,
  },
  'members-differ': {
    advice:
      'Give all nodes the same members in node.yaml, and run those nodes. To follow the change:',
    command: ask('status'),
  },
  'log-damaged': {
    advice: 'Check its disk, and start the other nodes; it then rebuilds itself. To check:',
    command: ask('status'),
  },
  restoring: { advice: 'No action is needed. To see its progress:', command: ask('status') },
  seeding: {
    advice: 'No action is needed. To see its progress:',
    command: ask('status'),
  },
  'no-snapshot': {
    advice: 'Correct the cause. A node that needs the snapshot will retry. To retry now:',
    command: ask('snapshot'),
  },
  'audit-log': {
    advice:
      'Clients are served. Correct the cause; lost records cannot be recovered. To try the destination:',
    command: runDoctor,
  },
  'backup-late': {
    advice:
      'Newer commits are not backed up. Correct the cause; the backup then continues by itself. To see its failures:',
    command: ask('history'),
  },
  'backup-gap': {
    advice:
      'Times in the gap cannot be restored; `binraft backup list` shows which can. A new snapshot makes later times restorable:',
    command: ask('snapshot'),
  },
  'backup-proof': {
    advice:
      'Do not rely on this backup: see docs/operating/backup.md. The proof is repeated every hour. To compare the nodes:',
    command: ask('check'),
  },
  'move-stalled': {
    advice:
      'Run the interrupted import or cutover again, or repair replication at the old server. To see how to undo or end the move:',
    command: () => 'binraft cutover --help',
  },
  removed: { advice: 'It serves no clients, and you can stop it:', command: restart },
  'stands-still': {
    advice: 'See docs/operating/status.md, and read the MySQL error log:',
    command: readServerLog,
  },
  other: { advice: 'Read the MySQL error log:', command: readServerLog },
};

const unknownContext: CommandContext = { pid: null, admin: null, files: null };

/** Adds the advice and the next command to a problem. */
export function problemOf(
  found: { readonly code: ProblemCode; readonly nodes: readonly string[]; readonly text: string },
  context: CommandContext = unknownContext,
): Problem {
  // A later version may know codes that this one does not.
  const { advice, command } = remedies[found.code] ?? remedies.other;
  return { ...found, level: levelOf(found.code), advice, command: command(context, found.nodes) };
}

function levelOf(code: ProblemCode): NonNullable<Problem['level']> {
  if (errorCodes.some((one) => one === code)) return 'error';
  return infoCodes.some((one) => one === code) ? 'info' : 'warn';
}

/** Compares two problems for sorting. */
export function worstFirst(left: Problem, right: Problem): number {
  const rankOf = ({ code }: Problem): number =>
    problemCodes.indexOf(code in remedies ? code : 'other');
  return rankOf(left) - rankOf(right);
}

/** Replaces the advice for a replica that refuses a transaction, and that nothing will repair. */
export function withRemedyForRefusal(problem: Problem, context: CommandContext): Problem {
  const advice = 'To see the transaction, and how to replace or skip it:';
  return { ...problem, advice, command: ask('replay')(context) };
}

/** Replaces the advice to start an unreachable node, for one that may be running. */
export function withRemedyForSilence(
  problem: Problem,
  context: CommandContext,
  isAlive: boolean,
): Problem {
  const advice = isAlive
    ? 'Do not start it a second time. To check its process and the network on its host:'
    : 'Its host may be down, its process frozen, or the network broken. To check all three on its host:';
  return { ...problem, advice, command: runDoctor(context) };
}
