import type { Command } from 'commander';

// The layout of `binraft --help`: which group each command is listed in, and its examples.

/** In the order in which they are listed. */
const groups: Readonly<Record<string, readonly string[]>> = {
  'Set up and run:': ['up', 'init', 'join', 'node'],
  'Monitor and diagnose:': [
    'status',
    'history',
    'doctor',
    'sessions',
    'latency',
    'check',
    'report',
  ],
  'Maintain:': ['transfer', 'drain', 'undrain', 'snapshot', 'restart', 'upgrade', 'require-tls'],
  'Add and remove nodes:': ['invite', 'add', 'remove', 'replace'],
  'Back up, restore and import:': ['backup', 'restore', 'import'],
  'Stream changes:': ['changes'],
  'Develop applications:': ['install-once'],
  'Recover from a disaster:': ['recover', 'rescue'],
  'Test:': ['check-history'],
};

/** A command line, and what it does. */
type Example = readonly [line: string, effect: string];

/** Commands that are not listed here bring their own examples. */
const examples: Readonly<Record<string, readonly Example[]>> = {
  up: [
    ['up', 'Run three nodes, with their data in ./data'],
    ['up --nodes 5 --data-dir demo --base-port 8000', 'Run five nodes, on ports 8101 to 8510'],
  ],
  init: [
    ['init 10.0.0.1 10.0.0.2 10.0.0.3', 'On 10.0.0.1: create a cluster of three hosts'],
    ['init --into hosts db1 db2 db3', 'Write the files of all three hosts, to copy them yourself'],
  ],
  join: [
    ['join TOKEN', 'Write node.yaml and the secrets into the current directory'],
    ['join TOKEN --node n2', 'Join as n2, on a host behind NAT'],
  ],
  node: [
    ['node', 'Run the node of this host until Ctrl-C or SIGTERM'],
    ['node --config /srv/binraft/node.yaml --check', 'Validate that file before a restart'],
  ],
  status: [
    ['status', 'Ask the node on this host'],
    ['status --admin 10.0.0.2:7105 --password-file administrator.password', 'Ask another host'],
  ],
  doctor: [['doctor', 'Check this host; exit status 1 if a check fails']],
  sessions: [['sessions', 'List the client sessions of all nodes']],
  latency: [
    ['latency', 'Measure the commits of the next five seconds'],
    ['latency --seconds 0', 'Show all commits since each node started'],
  ],
  check: [
    ['check', 'Compare all tables and accounts'],
    ['check shop.orders crm', 'Compare one table and one schema'],
  ],
  transfer: [
    ['transfer', 'Switch over to the best follower'],
    ['transfer n2', 'Make n2 the primary'],
  ],
  drain: [
    ['drain n2 --dry-run', 'Show what draining n2 would do'],
    ['drain n2', 'Move the primary and all sessions away from n2, before maintenance'],
  ],
  undrain: [['undrain n2', 'Let n2 take client sessions again']],
  snapshot: [['snapshot n2', 'Take a snapshot on n2, and wait until it is complete']],
  restart: [
    ['restart', 'Apply a change of node.yaml on all nodes, without downtime'],
    ['restart --dry-run', 'Show the order'],
  ],
  upgrade: [
    ['upgrade --finish', 'Run this once, when all nodes run the new version of binraft'],
    ['upgrade --plan', 'Show on which node to upgrade MySQL next'],
  ],
  'require-tls': [['require-tls', 'Run this once, when no node runs version 0.1.0a any more']],
  invite: [
    ['invite n4 --host 10.0.0.4', 'Add a new node on that host'],
    ['invite n5 --host 10.0.0.5 --replica', 'Add a read replica, which never votes'],
    ['invite n3', 'Send the files of n3 to the machine that replaces it'],
  ],
  add: [
    ['add n4 --host 10.0.0.4', 'Add a node that has run `binraft join` and is running'],
    ['add n2', 'Add a removed node again'],
  ],
  remove: [
    ['remove n2 --dry-run', 'Show how many nodes could fail without n2'],
    ['remove n2', 'Remove n2, whether it is running or dead'],
  ],
  replace: [['replace n2 n4 --host 10.0.0.4', 'Add n4, wait until it votes, then remove n2']],
  recover: [
    ['recover data --plan', 'Show what this data directory holds, and what may be lost'],
    ['recover data --apply PLAN --into /srv/new', 'Create the new cluster from it'],
  ],
  import: [
    ['import schema.sql data.sql.gz shop', 'Run two files in the schema shop'],
    [
      'import root@10.0.0.9:3306 --follow',
      'Copy a running server, and follow it until the cutover',
    ],
  ],
  rescue: [['rescue', 'Start the MySQL of this stopped node, and print how to import from it']],
  'check-history': [
    ['check-history history.edn --html page.html', 'Check it, and draw a timeline'],
  ],
};

/** Groups the commands of `program` and adds their examples. Call it after all are defined. */
export function arrangeHelp(program: Command): void {
  for (const command of program.commands) {
    const group = Object.entries(groups).find(([, names]) => names.includes(command.name()));
    if (group !== undefined) command.helpGroup(group[0]);
    const own = examples[command.name()];
    if (own !== undefined) command.addHelpText('after', examplesText(own));
  }
  const order = Object.values(groups).flat();
  const rankOf = (command: Command): number => order.indexOf(command.name());
  // Commander lists groups in the order in which their first commands were added.
  (program.commands as Command[]).sort((left, right) => rankOf(left) - rankOf(right));
  program
    .commandsGroup('Help:')
    .helpCommand('help [command]', 'show the options and examples of a command')
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addHelpText(
      'after',
      '\nRun `binraft COMMAND --help` for examples. The manual is docs/README.md.',
    );
}

export function examplesText(list: readonly Example[]): string {
  const lines = list.map(([line, effect]) => `  # ${effect}\n  binraft ${line}`);
  return `\nExamples:\n${lines.join('\n\n')}`;
}
