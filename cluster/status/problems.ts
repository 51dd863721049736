import type { NodeFiles } from './node-status.ts';

/**
 * What can be wrong with a cluster, as far as `binraft status` tells it apart. Each has a heading
 * in `docs/operating/status.md`.
 */
export const problemCodes = [
  'two-leaders',
  'refused',
  'other-version',
  'unreachable',
  'other-secret',
  'other-options',
  'wrong-secret',
  'secret-change',
  'disk-full',
  'disk-fault',
  'disk-fills',
  'port-taken',
  'server-down',
  'applier-waits',
  'nodes-differ',
  'not-compared',
  'no-app-account',
  'password-file',
  'account-hosts',
  'not-admitted',
  'seeding',
  'no-snapshot',
  'tls-optional',
  'removed',
  'stands-still',
  'other',
] as const;
export type ProblemCode = (typeof problemCodes)[number];

/** What a node knows to be wrong with itself. */
export interface OwnProblem {
  readonly code: ProblemCode;
  /** In words, with the values that matter; names no node. */
  readonly text: string;
}

/** Something that a person should know of, or do something about. */
export interface Problem {
  readonly code: ProblemCode;
  /** Whom it concerns. */
  readonly nodes: readonly string[];
  /** What is seen, and why. */
  readonly text: string;
  /** What to do. */
  readonly advice: string;
  /** The next thing to type, on the machine of the first of `nodes`. */
  readonly command: string;
}

/** What commands need to know of a node. */
export interface Place {
  readonly pid: number | null;
  /** `HOST:PORT` of its admin port. */
  readonly admin: string | null;
  readonly files: NodeFiles | null;
}

interface Remedy {
  readonly advice: string;
  readonly command: (place: Place) => string;
}

const ask =
  (command: string) =>
  ({ admin }: Place): string =>
    `binraft ${command}${admin === null ? '' : ` --admin ${admin}`}`;
const restart = ({ pid }: Place): string => `kill ${pid ?? 'PID'}`;
const readServerLog = ({ files }: Place): string =>
  `tail -n 20 ${wordOf(files?.mysqldLog ?? 'mysql/log/mysqld.log')}`;
const startAgain = 'end the node; systemd or `binraft up` starts it again';

/** What helps against a problem that one node has. */
const remedies: Readonly<Record<ProblemCode, Remedy>> = {
  'two-leaders': {
    advice: 'Ask the other one what it sees:',
    command: ask('status'),
  },
  refused: {
    advice: `Make its node.yaml agree with the others', then ${startAgain}:`,
    command: restart,
  },
  'other-version': {
    advice: 'Install the same release on all nodes. The one that is there:',
    command: () => 'binraft --version',
  },
  unreachable: {
    advice: 'Look at its machine. If its process does not run there, start it:',
    command: ({ files }) => `binraft node --config ${wordOf(files?.config ?? 'node.yaml')}`,
  },
  'other-secret': {
    advice: `Give it the secret that the others have, then ${startAgain}:`,
    command: restart,
  },
  'other-options': {
    advice: `Make mysql.options in its node.yaml equal to the others', then ${startAgain}:`,
    command: restart,
  },
  'wrong-secret': {
    advice: `Put back the secret that was there before, then ${startAgain}:`,
    command: restart,
  },
  'secret-change': {
    advice: 'Continue with docs/operating/cluster-secret.md. To list the secret files:',
    command: ({ files }) => `ls -l ${wordOf(files?.clusterSecret ?? 'cluster.secret')}*`,
  },
  'disk-full': {
    advice: 'Free or add space: the node goes on by itself. What there is:',
    command: ({ files }) => `df -h ${wordOf(files?.data ?? '.')}`,
  },
  'disk-fault': {
    advice: 'Look at the disk: the node goes on by itself when it takes writes. What there is:',
    command: ({ files }) => `df -h ${wordOf(files?.data ?? '.')}`,
  },
  'disk-fills': {
    advice: 'Add space before that, or see above what holds the log. What there is:',
    command: ({ files }) => `df -h ${wordOf(files?.data ?? '.')}`,
  },
  'port-taken': {
    advice: 'End what has the port: the node goes on by itself. What listens there:',
    command: () => 'ss -ltnp',
  },
  'server-down': {
    advice: 'It is started again with growing pauses. What MySQL said:',
    command: readServerLog,
  },
  'applier-waits': {
    advice: 'It goes on by itself when the cause has passed. What MySQL said:',
    command: readServerLog,
  },
  'nodes-differ': {
    advice: 'Read docs/operating/check.md before you decide which is right. To compare again:',
    command: ask('check'),
  },
  'not-compared': {
    advice: 'Nobody knows whether it is equal: see docs/operating/check.md. To try again:',
    command: ask('check'),
  },
  'no-app-account': {
    advice: 'It is tried again. Another node may succeed:',
    command: ask('transfer'),
  },
  'password-file': {
    advice: 'The account keeps its password until the file is corrected. Then look again:',
    command: ask('status'),
  },
  'account-hosts': {
    advice:
      "Rename those that are used: 'localhost' to '127.0.0.1', others to a network that has the nodes, too (docs/developing/sql.md). Then look again:",
    command: ask('status'),
  },
  'not-admitted': {
    advice: 'It goes on by itself when the nodes it needs are there. To see whether they are:',
    command: ask('status'),
  },
  seeding: {
    advice: 'It goes on by itself, also after a restart. To see how far it is:',
    command: ask('status'),
  },
  'no-snapshot': {
    advice: 'It is tried again; until then the log grows. To try now:',
    command: ask('snapshot'),
  },
  'tls-optional': {
    advice: 'Upgrade the nodes that are left, then have all of them require TLS:',
    command: ask('require-tls'),
  },
  removed: { advice: 'It serves nobody and may be ended:', command: restart },
  'stands-still': {
    advice: 'Read what its MySQL said, and docs/operating/status.md:',
    command: readServerLog,
  },
  other: { advice: 'Read what its MySQL said:', command: readServerLog },
};

const unknownPlace: Place = { pid: null, admin: null, files: null };

/** A problem with what helps against it. */
export function problemOf(
  found: { readonly code: ProblemCode; readonly nodes: readonly string[]; readonly text: string },
  place: Place = unknownPlace,
): Problem {
  // A later version may know codes that this one does not.
  const { advice, command } = remedies[found.code] ?? remedies.other;
  return { ...found, advice, command: command(place) };
}

/** One word of a command line, whatever is in it. */
export function wordOf(text: string): string {
  return /^[\w./:=@%+,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
