import type { Clock } from '../../../base/clock.ts';
import type { LogEvent } from '../../../base/log-events.ts';
import type { LogFields, Logger } from '../../../base/logger.ts';
import type { EventTimeline } from './timeline.ts';
import type { EventDraft, TimelineKind } from './timeline-event.ts';

// Picks the log events that belong in the history, and gives each a sentence.

type EventName = LogEvent<'error'> | LogEvent<'info'> | LogEvent<'warn'>;

/** What earlier log lines said, as far as the sentence for a later one depends on it. */
interface Context {
  readonly self: string;
  readonly timeline: EventTimeline;
  readonly clock: Pick<Clock, 'wallMs'>;
  mysqlRole: string;
  isRebuilding: boolean;
}

type Describe = (fields: LogFields, context: Context) => EventDraft | null;

const draft =
  (level: EventDraft['level']) =>
  (kind: TimelineKind, text: string): EventDraft => ({ kind, level, text });
const info = draft('info');
const warn = draft('warn');
const error = draft('error');

const describers: Readonly<Partial<Record<EventName, Describe>>> = {
  'node-starting': (_, context) => started(context),
  'node-closed': (_, { self }) => ofProcess(self, 'stopped', info('node', `${self} stopped`)),
  'node-failed': (fields, { self }) => exited(self, fields),
  'node-ended': (fields) => exited(String(fields['node']), fields),
  'node-waits': ({ message }, { self }) =>
    error('node', `${self} waits for free disk space: ${message}`),
  'statement-fills-disk': ({ connectionId, ends, user }, { self }) =>
    warn(
      'node',
      `${self} ended a ${ends} that was filling its disk: connection ${connectionId} of ${user}`,
    ),
  stalled: ({ stalledMs }, { self }) => warn('node', `${self} did not run for ${stalledMs} ms`),
  'role-changed': raftRoleChanged,
  'leader-elected': leaderElected,
  'leadership-ended': leadershipEnded,
  'leadership-lost': ({ reason }, { self }) =>
    warn('election', `${self} lost leadership: ${reason}`),
  'majority-lost': (_, { self }) =>
    warn('election', `${self} has lost contact with the majority, and waits for it`),
  'majority-regained': (_, { self }) =>
    info('election', `${self} is in contact with a majority again`),
  abdicating: ({ reason }, { self }) => warn('election', `${self} gives up leadership: ${reason}`),
  role: mysqlRoleChanged,
  'transfer-before-stop': (fields, { self }) => switchover(fields, `${self} is stopping`),
  'transfer-to-older-mysql': (fields) =>
    switchover(fields, rankCause({ ...fields, why: 'older-mysql' })),
  'promotion-deferred': (fields, { self }) =>
    warn(
      'election',
      `${self} leads, but prefers ${fields['target']} as the primary: ${rankCause(fields)}`,
    ),
  'transfer-to-better-node': (fields) => switchover(fields, rankCause(fields)),
  'operator-request': ({ what, by }) => ({ ...info('request', `${what} requested`), by: `${by}` }),
  'operator-request-failed': ({ what, by, outcome, reason }) => ({
    ...warn('request', `${what} ended as ${outcome}: ${reason}`),
    by: `${by}`,
  }),
  'membership-changed': membersChanged,
  'data-discarded': ({ reason }, { self }) =>
    error('rebuild', `${self} discarded its data, because ${reason}`),
  'server-condemned': ({ reason }, { self }) =>
    error('rebuild', `The MySQL of ${self} must be rebuilt: ${reason}`),
  'reseed-wanted': ({ reason }, { self }) =>
    warn('rebuild', `${self} will be reseeded from the primary: ${reason}`),
  'rows-repaired': ({ tables, primary }, { self }) =>
    warn('rebuild', `${self} replaced its differing rows of ${tables} with those of ${primary}`),
  'snapshot-taken': ({ index }, { self }) =>
    info('snapshot', `${self} took a snapshot at log index ${index}`),
  'clone-received': ({ index, donor }, { self }) =>
    info('snapshot', `${self} cloned the MySQL of ${donor} at log index ${index}`),
  'marked-data-kept': (_, context) => {
    context.isRebuilding = false;
    return warn('rebuild', `${context.self} kept its data, which was marked for rebuild`);
  },
  'data-deleted': (_, { self }) =>
    info('snapshot', `${self} deleted its MySQL data, to make space for its rebuild`),
  'set-aside-deleted': ({ path }, { self }) =>
    info('snapshot', `${self} deleted ${path}, because it needed the space`),
  'snapshot-fetched': ({ index, donor }, { self }) =>
    info('snapshot', `${self} downloaded the snapshot at log index ${index} from ${donor}`),
  'backup-failed': backupFailed,
  'format-raised': ({ format }, { self }) =>
    info('version', `${self} uses data format ${format}, which older versions cannot read`),
  'setting-applied': ({ name, value }, { self }) =>
    info('settings', `${self} set ${name} to ${value}`),
  'node-restarting': (_, { self }) => info('node', `${self} restarts for binraft restart`),
  'password-changed': ({ user }, { self }) =>
    info('settings', `${self} read a new password for the account ${user}`),
  'audit-records-lost': ({ reason, message }, { self }) =>
    warn('node', `${self} began to lose records of its audit log: ${message ?? reason}`),
  'certificates-renewed': ({ isSecretChanged }, { self }) =>
    isSecretChanged === true ? info('settings', `${self} read a new cluster secret`) : null,
  'old-node-retired': ({ peer }) =>
    warn('members', `${peer} of the cluster before the recovery came back, and was shut down`),
};

/** Returns a logger that also records events in `timeline`, whatever the log level is. */
export function recordingLogger(
  logger: Logger,
  options: Pick<Context, 'clock' | 'self' | 'timeline'>,
): Logger {
  const context: Context = {
    ...options,
    mysqlRole: '',
    isRebuilding: false,
  };
  const recording =
    <Name extends EventName>(write: (event: Name, fields?: LogFields) => void) =>
    (event: Name, fields?: LogFields): void => {
      write(event, fields);
      const found = describers[event]?.(fields ?? {}, context);
      if (found) options.timeline.record(found);
    };
  const wrap = (inner: Logger): Logger => ({
    debug: (event, fields) => inner.debug(event, fields),
    info: recording<LogEvent<'info'>>((event, fields) => inner.info(event, fields)),
    warn: recording<LogEvent<'warn'>>((event, fields) => inner.warn(event, fields)),
    error: recording<LogEvent<'error'>>((event, fields) => inner.error(event, fields)),
    child: (fields) => wrap(inner.child(fields)),
  });
  return wrap(logger);
}

function ofProcess(node: string, state: string, event: EventDraft): EventDraft {
  return { ...event, change: { subject: `process:${node}`, state } };
}

function started({ self, timeline }: Context): EventDraft {
  const last = timeline.events.findLast(({ change }) => change?.subject === `process:${self}`);
  const event = last?.change?.state.startsWith('running')
    ? warn('node', `${self} started after a crash or a power cut`)
    : info('node', `${self} started`);
  return ofProcess(self, `running ${timeline.cursor}`, event);
}

function exited(node: string, { code, message }: LogFields): EventDraft {
  const event = error('node', `${node} exited with ${code}: ${message}`);
  return ofProcess(node, `failed ${code}`, event);
}

function raftRoleChanged({ term }: LogFields, { timeline }: Context): null {
  timeline.term = Number(term);
  return null;
}

/** Only the winner records an election. */
function leaderElected(fields: LogFields, { self }: Context): EventDraft | null {
  const { leader, former, reason, isHandedOver } = fields;
  if (leader !== self) return null;
  if (former === self)
    return warn('election', `${self} was elected leader again, after it had stepped down`);
  const level = former === null || isHandedOver === true ? info : warn;
  return level('election', `${self} was elected leader: ${reason}`);
}

/** A requested switchover and an abdication have events of their own. */
function leadershipEnded({ reason, isRequested }: LogFields, { self }: Context): EventDraft | null {
  return isRequested === true ? null : info('election', `${self} no longer leads: ${reason}`);
}

function mysqlRoleChanged({ kind, reason }: LogFields, context: Context): EventDraft | null {
  const { self, mysqlRole: former, isRebuilding } = context;
  context.mysqlRole = String(kind);
  if (kind === former) return null;
  if (kind === 'fencing') return warn('node', `${self} stops its MySQL: ${reason}`);
  if (kind === 'primary' && former !== 'resuming')
    return info('primary', `${self} is the primary and accepts writes`);
  if (kind === 'rebuilding') {
    context.isRebuilding = true;
    return warn('rebuild', `${self} began to rebuild its MySQL: ${reason}`);
  }
  if (kind !== 'joining' || !isRebuilding) return null;
  context.isRebuilding = false;
  return info('rebuild', `${self} has rebuilt its MySQL, which now applies the log`);
}

function switchover({ outcome, reason }: LogFields, cause: string): EventDraft {
  if (outcome === 'handed-over') return info('election', `Switchover, because ${cause}`);
  const end = outcome === 'unknown' ? 'its outcome is unknown' : `it was ${outcome}`;
  return warn('election', `A switchover was tried because ${cause}; ${end}: ${reason}`);
}

function rankCause({ target, why }: LogFields): string {
  if (why === 'older-mysql') return `${target} runs an older MySQL`;
  if (why === 'faulty-data') return "the leader's data differs or is damaged";
  if (why === 'priority') return `${target} has a higher priority`;
  if (why === 'data-in-doubt')
    return 'the leader may have damaged files, or writes that bypassed the log';
  if (why === 'full-disk') return "the leader's disk is full";
  return why === 'slow-disk' ? "the leader's disk is slow" : 'the leader is drained';
}

/** The joint configuration in the middle of a change is left out. */
function membersChanged({ index, members, leaving }: LogFields): EventDraft | null {
  if (leaving !== undefined || !Array.isArray(members) || members.length === 0) return null;
  const list = members.map((member) => String(member).replace(/ (.*)/, ' ($1)')).join(', ');
  return {
    ...info('members', `The members are ${list}`),
    change: { subject: `members:${index}`, state: list },
  };
}

/** The process is restarted after each failure, so repeats are recorded only once an hour. */
function backupFailed({ code, message }: LogFields, { self, clock }: Context): EventDraft {
  const hour = Math.floor(clock.wallMs() / 3_600_000);
  return {
    ...error('backup', `The backup process on ${self} failed with ${code}: ${message}`),
    change: { subject: `backup-process:${self}`, state: `${code} ${hour}` },
  };
}
