/**
 * `change`: the local server has applied a statement that is not a row change, or has a new role.
 * `request`: a client's session waits for work that needs the node's privileges.
 */
export type TaskSignal = 'change' | 'request';

export interface TaskRate {
  /** The period. It divides the longer periods where it can, so that tasks meet in one beat. */
  readonly everyMs: number;
  /** A longer period, for the times in which the task has no reason to look. */
  readonly restMs?: number;
  /** Each of these signals is a reason for one run. */
  readonly wakesOn?: readonly TaskSignal[];
  /** Begins the sentence with which the status reports that the task keeps failing. */
  readonly subject?: string;
}

const alarms = {
  /** Primary only. Linux frees the memory of a crashed server before it closes its sockets. */
  crash: { everyMs: 25 },
  /** Finds a hang, broken semisync and errant transactions, and reads the applied index. */
  pulse: { everyMs: 200 },
  /** Renews the proxy's permission to answer. It hurries until a new server has the first one. */
  permission: { everyMs: 200, restMs: 1000 },
  /** Finds commits that never end. It hurries while commits wait. */
  commits: { everyMs: 250, restMs: 1000 },
  /** Finds a frozen disk by writing to it. */
  diskProbe: { everyMs: 1000 },
  /** Finds a slow disk. Ten syncs give a usable median. */
  diskSpeed: { everyMs: 1000 },
  /** Finds a filling disk. It hurries as the free space shrinks. */
  freeSpace: { everyMs: 25, restMs: 1000 },
  /** A node whose log was deleted must not go on voting. */
  dataDirectory: { everyMs: 1000 },
  /** `root` can change a required setting, stop replication or write without a binlog. */
  inspection: { everyMs: 2000 },
  /** Turns on the parts of `performance_schema` that the node needs, if a user turned them off. */
  instruments: { everyMs: 10_000 },
  /** Finds reports of damaged pages in MySQL's error log. */
  damage: { everyMs: 2000 },
} as const satisfies Record<string, TaskRate>;

const replication = {
  /** The role machine counts its back-offs in these ticks. */
  role: { everyMs: 100 },
  /** Compares the replicas' pace with the primary's. It hurries on a primary. */
  flowControl: { everyMs: 100, restMs: 1000 },
  /** Bounds the lag that a replica reports to its readers. */
  freshness: { everyMs: 500 },
  /** Compares the effect of statements between the nodes. It hurries while one is unverified. */
  verification: { everyMs: 200, restMs: 1000 },
  /** Only where nodes have zones. The status shows their lag in tenths of a second. */
  zoneLag: { everyMs: 1000 },
} as const satisfies Record<string, TaskRate>;

/** State that changes through the log. The rare runs find direct writes to MySQL's own tables. */
const loggedState = {
  /** It hurries while a session waits for a receipt. */
  clusterSettings: {
    everyMs: 200,
    restMs: 10_000,
    wakesOn: ['change', 'request'],
    subject: 'the check of cluster-wide settings',
  },
  /** It hurries until the first answer. */
  accountLimits: { everyMs: 1000, restMs: 10_000, wakesOn: ['change'] },
  accountHosts: {
    everyMs: 1000,
    restMs: 10_000,
    wakesOn: ['change'],
    subject: 'the check of accounts',
  },
  /** Asks the primary. It hurries while there are consumers, and after a committed statement. */
  access: { everyMs: 1000, restMs: 10_000 },
  /** Primary only. It hurries if there are events, because MySQL ends them outside its log. */
  events: { everyMs: 1000, restMs: 10_000, wakesOn: ['change'] },
  /** Primary only. It hurries if there are histograms, because MySQL can renew them by itself. */
  histograms: {
    everyMs: 1000,
    restMs: 10_000,
    wakesOn: ['change'],
    subject: 'the check of histograms',
  },
  /** Primary only. It hurries during a search, which takes a small part of each period. */
  refusedForms: {
    everyMs: 1000,
    restMs: 10_000,
    wakesOn: ['change'],
    subject: 'the check of triggers, functions and tables',
  },
  /** It hurries on a primary that has the table of a move, because a move reports in rows. */
  move: {
    everyMs: 2000,
    restMs: 10_000,
    wakesOn: ['change'],
    subject: 'the check of a database move',
  },
} as const satisfies Record<string, TaskRate>;

const upkeep = {
  /** Syncs the mark of the durable log, if it has changed. */
  durableMark: { everyMs: 1000 },
  /** Damage after the checkpoint can keep the log from opening, so no batch stays there long. */
  logCheckpoint: { everyMs: 5000 },
  /** Refills the space that lets a node go on after its disk was full. */
  logReserve: { everyMs: 10_000 },
  /** Feeds the forecast of when the disk will be full, which is given in hours. */
  diskUse: { everyMs: 60_000, subject: 'the measurement of disk space' },
  /** Only in containers, whose output is the only log that anybody reads. */
  errorLogCopy: { everyMs: 500 },
  /** Rotates MySQL's error log, and corrects the dates that would keep binlogs from expiring. */
  serverLogs: { everyMs: 60_000 },
  /** Operators replace password files without telling the node. */
  passwordFiles: { everyMs: 2000 },
  /** The same holds for the declared list of members. */
  declaration: { everyMs: 2000 },
  /** The same holds for the cluster secret and for certificates, which also expire. */
  certificates: { everyMs: 5000 },
  /** Ends the consumers whose access is no longer confirmed. It asks nobody. */
  consumers: { everyMs: 1000 },
  /** The refusal of a statement that kills servers expires without any event. */
  refusedStatements: { everyMs: 10_000 },
} as const satisfies Record<string, TaskRate>;

export type TaskName =
  keyof typeof alarms | keyof typeof replication | keyof typeof loggedState | keyof typeof upkeep;

/**
 * The periodic work of a node's main thread, which `scheduler.ts` runs. Raft's ticks, the
 * heartbeats of connections, and jobs that pace themselves, such as a clone or the poll of all
 * members, are not in this table.
 */
export const backgroundTasks: Readonly<Record<TaskName, TaskRate>> = {
  ...alarms,
  ...replication,
  ...loggedState,
  ...upkeep,
};
