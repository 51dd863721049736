import { type Command, Help, type Option } from 'commander';
import { packageDirectory } from '../node/version.ts';

// The layout of `binraft --help`: the group and the summary of each command, its page of the
// manual, and its examples.

/** Each command with its summary, in the order in which they are listed. */
const groups: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Set up and run:': {
    up: 'run a whole cluster on this machine, on loopback ports',
    init: 'create a cluster on several hosts, and print a join token',
    join: 'fetch the configuration and secrets of this host with a join token',
    node: 'run the node of this host, in the foreground',
    bootstrap: 'create the cluster of declared members, unless it exists',
  },
  'Monitor and diagnose:': {
    status: 'show whether writes are possible, every node, and any problems',
    history: 'show what happened in the cluster, and why',
    doctor: 'check this host and its connections to the other nodes',
    sessions: 'list the client sessions of all nodes',
    latency: 'show the latency of each stage of a commit',
    check: 'compare the data of all nodes',
    report: 'write a bug report: status, history, settings and logs',
  },
  'Maintain:': {
    transfer: 'switch the primary over to another node (switchover)',
    drain: 'take a node out of service, for maintenance',
    undrain: 'put a drained node back into service',
    snapshot: 'take a snapshot of a replica now',
    restart: 'restart the MySQL servers one at a time, the primary last',
    upgrade: 'finish an upgrade of binraft, or plan one of MySQL',
  },
  'Add and remove nodes:': {
    invite: 'print a join token for a new or replaced host, and wait for it',
    add: 'add a running node, and wait until it has caught up',
    remove: 'remove a node, unless that would stop writes',
    replace: 'add a node, then remove another one',
    promote: 'make a read replica a voter',
    demote: 'make a voter a read replica, unless that would stop writes',
  },
  'Back up, restore and import:': {
    backup: 'back up the cluster, or bring a backup up to date',
    restore: 'restore a backup to a point in time',
    import: 'import SQL files, or the schemas and accounts of a MySQL or MariaDB server',
    adopt: 'create a new cluster from the files of a MySQL server',
    cutover: 'move the writes from a server that import --follow follows to the cluster',
  },
  'Develop applications:': {
    changes: 'print committed row changes as JSON lines (change data capture)',
    'install-once': 'install once(), which makes transactions safe to repeat',
  },
  'Recover from a disaster:': {
    repair: 'show where nodes disagree, or choose whose data to keep',
    replay: 'show a transaction that replicas refuse, and replace or skip it',
    recover: 'create a new cluster after a majority is permanently lost',
    rescue: 'run the MySQL of a stopped node read-only, to copy its data out',
    salvage: 'save the transactions that a recovery lost, as a binlog file',
  },
  'Test:': {
    'fault-test': 'cause partitions, kills and pauses under load, and check every answer',
    bench: 'measure commit latency and throughput',
    'check-history': 'check a Jepsen-style history for consistency',
  },
};

/** The page of the manual for each command. A subcommand has the name of its command in front. */
const pages: Readonly<Record<string, string>> = {
  up: 'docs/operating/local-cluster.md',
  init: 'docs/operating/set-up-hosts.md',
  join: 'docs/operating/set-up-hosts.md',
  node: 'docs/reference/configuration.md',
  bootstrap: 'docs/operating/declared-members.md',
  status: 'docs/operating/status.md',
  history: 'docs/operating/history.md',
  doctor: 'docs/operating/doctor.md',
  sessions: 'docs/operating/monitoring.md',
  latency: 'docs/operating/troubleshooting.md',
  check: 'docs/operating/check.md',
  repair: 'docs/operating/repair.md',
  report: 'docs/operating/bug-report.md',
  transfer: 'docs/operating/switchover.md',
  drain: 'docs/operating/drain.md',
  undrain: 'docs/operating/drain.md',
  snapshot: 'docs/operating/snapshots.md',
  restart: 'docs/operating/rolling-restart.md',
  upgrade: 'docs/operating/upgrade.md',
  invite: 'docs/operating/members.md',
  add: 'docs/operating/members.md',
  remove: 'docs/operating/members.md',
  replace: 'docs/operating/members.md',
  backup: 'docs/operating/backup.md',
  'backup verify': 'docs/operating/backup.md',
  'backup list': 'docs/operating/backup.md',
  'backup forget': 'docs/operating/backup.md',
  'backup log': 'docs/operating/point-in-time-recovery.md',
  restore: 'docs/operating/point-in-time-recovery.md',
  import: 'docs/operating/import.md',
  adopt: 'docs/operating/adopt.md',
  cutover: 'docs/operating/move.md',
  changes: 'docs/developing/changes.md',
  'install-once': 'docs/developing/exactly-once.md',
  replay: 'docs/operating/replication-stopped.md',
  recover: 'docs/operating/disaster-recovery.md',
  rescue: 'docs/operating/disaster-recovery.md',
  salvage: 'docs/operating/sites.md',
  promote: 'docs/operating/members.md',
  demote: 'docs/operating/members.md',
  bench: 'docs/operating/bench.md',
  'fault-test': 'docs/operating/fault-test.md',
  'check-history': 'docs/reference/check-history.md',
};

/** Most commands have these options, which are listed apart and last. */
const connectionFlags: readonly string[] = [
  '--admin',
  '--admin-user',
  '--admin-password-file',
  '--user',
  '--password-file',
  '--ca-file',
];

/** A command line, and what it does. */
type Example = readonly [line: string, effect: string];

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
  bootstrap: [
    ['bootstrap', 'Create an empty cluster when all declared members run'],
    ['bootstrap --from s3://backups/shop', 'Create it from a backup'],
  ],
  status: [
    ['status', 'Ask the node on this host'],
    ['status --admin 10.0.0.2:7105 --password-file administrator.password', 'Ask another host'],
  ],
  history: [
    ['history', 'Show the latest events of all nodes'],
    ["history --since 'yesterday 22:00'", 'Show what happened during the night'],
    ['history --follow --json', 'Stream events to a program'],
  ],
  doctor: [['doctor', 'Check this host; exit status 1 if a check fails']],
  sessions: [
    ['sessions', 'List the client sessions and the consumers of all nodes'],
    ['sessions --end n2:17', 'End a consumer of the binlog port or of gRPC'],
  ],
  latency: [
    ['latency', 'Measure the commits of the next five seconds'],
    ['latency --seconds 0', 'Show all commits since each node started'],
  ],
  check: [
    ['check', 'Compare all tables and accounts'],
    ['check shop.orders crm', 'Compare one table and one schema'],
  ],
  repair: [
    ['repair', 'Show the rows in which nodes disagree'],
    ['repair --keep n2', 'Keep the data of n2 on all nodes'],
  ],
  report: [
    ['report', 'Report on the cluster, with the logs of this host'],
    ['report --config data/n2/node.yaml', 'Report on that node, even if it is not running'],
  ],
  transfer: [
    ['transfer --dry-run', 'See which sessions a switchover would close'],
    ['transfer', 'Switch over to the best follower'],
    ['transfer --zone west', 'Move the votes and the primary to another site'],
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
  invite: [
    ['invite n4 --host 10.0.0.4', 'Add a new node on that host'],
    ['invite n5 --host 10.0.0.5 --replica', 'Add a read replica, which does not vote'],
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
  backup: [
    ['backup /backup/shop', 'Copy everything that has committed so far, and exit'],
    ['backup s3://backups/shop --follow --keep-days 14', 'Keep a backup in S3 up to date'],
  ],
  'backup verify': [['backup verify /backup/shop', 'Check every object']],
  'backup list': [['backup list s3://backups/shop', 'See how far back it goes']],
  'backup forget': [['backup forget db1:/backup/old', 'After you have removed its cron job']],
  'backup log': [
    [
      "backup log /backup/shop --table shop.orders --only delete --since '2 hours ago'",
      'Find a wrong DELETE',
    ],
    ['backup log /backup/shop --only statement', 'List schema and account changes'],
  ],
  restore: [
    [
      "restore /backup/shop --to-time '2027-01-31 03:00' --dry-run",
      'See where a restore would stop',
    ],
    [
      "restore /backup/shop --into then --to-time '2027-01-31 03:00' --copy-back shop.orders",
      'Bring back a table as it was at that time',
    ],
    ['restore /backup/shop --into new --cluster', 'Make a new cluster from the backup'],
  ],
  changes: [
    ['changes shop.orders', 'Print the changes of one table from now on'],
    [
      'changes shop.orders --copy --format debezium',
      'Print events for Flink and other consumers of Debezium',
    ],
    [
      'changes shop --copy --cursor-file search.cursor --exec ./index-rows',
      'Give a program all rows of a schema, then its changes; the next run continues from there',
    ],
  ],
  'install-once': [
    ['install-once shop', 'Install it into the schema shop'],
    ['install-once shop --keep-days 365', 'Remember keys for a year from now on'],
  ],
  replay: [
    ['replay', 'Show the transaction at which replication has stopped'],
    ["replay --replace GTID --with 'DELETE FROM shop.cart WHERE id = 7'", 'Apply that instead'],
  ],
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
  adopt: [
    [
      'adopt mover@10.0.0.9 --into .',
      'Clone a running server into the node that init has set up here',
    ],
    ['adopt /var/lib/mysql --into . --check', 'Check the directory of a stopped server'],
  ],
  cutover: [
    ['cutover --dry-run', 'Compare both sides, and check that the cutover can begin'],
    ['cutover', 'Stop writes at the source, and open the cluster'],
    ['cutover --back', 'Return to the source, or undo an interrupted cutover'],
    ['cutover --finish', 'End the move'],
  ],
  rescue: [['rescue', 'Start the MySQL of this stopped node, and print how to import from it']],
  salvage: [
    [
      'salvage old/data --except 35e5a552-014d-11f2-ac63-662fb2a0dc64:1-24 --into lost.binlog',
      'Save what this old node has beyond these transactions',
    ],
  ],
  promote: [['promote n4', 'Give the read replica n4 a vote']],
  demote: [['demote n1', 'Make n1 a read replica']],
  bench: [
    ['bench', 'Measure three temporary nodes on this machine, in about a minute'],
    [
      'bench --cluster 10.0.0.1:7101 --password-file app.password --threads 1',
      'Measure your own cluster with one session',
    ],
  ],
  'fault-test': [
    ['fault-test', 'Test a scratch cluster of three nodes, in about two minutes'],
    ['fault-test --read-only-as-linearizable', 'See the test fail'],
    [
      'fault-test --cluster db1:7101,db2:7101,db3:7101 --until-stopped',
      'Load and check your cluster while you cause the faults',
    ],
  ],
  'check-history': [
    ['check-history history.edn --html page.html', 'Check it, and draw a timeline'],
  ],
};

/**
 * Groups the commands of `program` and completes their help. Call it after they are defined. One
 * that was not loaded gets only its name and summary, for the list and for spelling suggestions.
 */
export function arrangeHelp(program: Command): void {
  for (const [group, summaries] of Object.entries(groups)) {
    for (const [name, summary] of Object.entries(summaries)) {
      const loaded = program.commands.find((command) => command.name() === name);
      (loaded ?? program.command(name)).helpGroup(group).summary(summary);
      if (loaded !== undefined)
        completeHelp(loaded.description(loaded.description() || summary), name);
    }
  }
  const order = Object.values(groups).flatMap((summaries) => Object.keys(summaries));
  const rankOf = (command: Command): number => order.indexOf(command.name());
  // Commander lists groups in the order in which their first commands were added.
  (program.commands as Command[]).sort((left, right) => rankOf(left) - rankOf(right));
  program
    .commandsGroup('Help:')
    .helpCommand('help [command]', 'show the options and examples of a command')
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addHelpText(
      'after',
      [
        '',
        'Begin with `binraft up` for a trial cluster, or `binraft init` on real hosts.',
        'Run `binraft COMMAND --help` for examples. The manual is installed at',
        `${packageDirectory}docs/README.md`,
      ].join('\n'),
    );
}

function completeHelp(command: Command, name: string): void {
  const isConnection = ({ long = '' }: Option): boolean => connectionFlags.includes(long);
  for (const option of command.options.filter(isConnection)) option.helpGroup('Connection:');
  // Commander lists groups in the order in which their first options were added.
  (command.options as Option[]).sort(
    (left, right) => Number(isConnection(left)) - Number(isConnection(right)),
  );
  command.configureHelp({ optionDescription });
  const lines = (examples[name] ?? []).map(([line, effect]) => `  # ${effect}\n  binraft ${line}`);
  const page = pages[name] ?? 'docs/README.md';
  command.addHelpText('after', `\nManual: ${page}\n\nExamples:\n${lines.join('\n\n')}`);
  for (const child of command.commands) completeHelp(child, `${name} ${child.name()}`);
}

/** Leaves out the "(default: false)" that Commander adds to every switch. */
function optionDescription(this: Help, option: Option): string {
  return option.isBoolean()
    ? option.description
    : Help.prototype.optionDescription.call(this, option);
}
