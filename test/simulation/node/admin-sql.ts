import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { requiredSettings } from '../../../mysql-bridge/server/config/required-settings.ts';
import type { SqlRow } from '../../../mysql-bridge/server/connection/sql-session.ts';
import { parseVersion } from '../../../mysql-bridge/server/mysql-version.ts';
import { limitedAccount } from '../clients/fresh-reads.ts';
import {
  type GlobalSettings,
  type SimAnswer,
  type SimStatement,
  settingNames,
} from '../mysql/statements.ts';

// Translates a node's SQL to statements of the simulated server, and their results to rows.

/** The version that the simulated server says it has. */
export const simulatedVersion = '9.7.4';

/** A statement of the model, with the conversion of its result. */
export interface Translation {
  readonly statement: SimStatement;
  readonly rows: (answer: SimAnswer) => readonly SqlRow[];
}

type Form = readonly [
  text: RegExp,
  translate: (found: RegExpExecArray, values: readonly (string | number)[]) => Translation,
];

const forms: readonly Form[] = [
  [/'sending' AS commit_work/, () => done({ kind: 'ping' })],
  [
    /END AS commit_work/,
    () =>
      facts({ kind: 'commits-in-progress' }, (found) =>
        [...found.keys()].map((id) => ({ id, commit_work: 'committing' })),
      ),
  ],
  [
    /^SELECT @@GLOBAL\.rpl_semi_sync_source_enabled AS waits$/,
    () =>
      facts({ kind: 'global-settings' }, (settings) => [
        { waits: Number(settings.get('semisyncEnabled') === 'true') },
      ]),
  ],
  [/^DO 1$/, () => done({ kind: 'ping' })],
  [
    /^SELECT @@GLOBAL\.gtid_executed AS executed(?:$|, IS_USED_LOCK)/,
    () => value({ kind: 'gtid-executed' }, 'executed'),
  ],
  [
    /^SELECT WAIT_FOR_EXECUTED_GTID_SET\(\?, \?\) AS is_late$/,
    (_, [gtids, seconds]) => {
      const timeoutMs = Number(seconds) * 1000;
      const statement = { kind: 'wait-for-executed', timeoutMs } as const;
      return value({ ...statement, gtids: GtidSet.parse(String(gtids)) }, 'is_late');
    },
  ],
  [
    /^SHOW BINARY LOGS$/,
    () =>
      facts({ kind: 'binlog-status' }, (status) => [
        { Log_name: status.get('file'), File_size: status.get('position') },
      ]),
  ],
  [/^SELECT @@GLOBAL\.server_uuid AS uuid$/, () => value({ kind: 'server-uuid' }, 'uuid')],
  [
    /^SET GLOBAL gtid_purged = \?$/,
    (_, [added]) => done({ kind: 'mark-executed', gtids: GtidSet.parse(String(added).slice(1)) }),
  ],
  [/^RESET BINARY LOGS AND GTIDS$/, () => done({ kind: 'reset-binary-logs' })],
  [/^FLUSH LOCAL BINARY LOGS$/, () => done({ kind: 'flush-binary-logs' })],
  [/^FLUSH LOCAL ENGINE LOGS$/, () => done({ kind: 'flush-engine-logs' })],
  // The model has no events and no table locks, so nobody but clients blocks a switchover.
  [/AS holds_lock|^SHOW PROCESSLIST$/, () => done({ kind: 'ping' })],
  [/^STOP REPLICA$/, () => done({ kind: 'stop-replica' })],
  [/^RESET REPLICA ALL$/, () => done({ kind: 'reset-replica' })],
  [
    /^CHANGE REPLICATION SOURCE TO .*SOURCE_AUTO_POSITION = 1/,
    () => done({ kind: 'change-source' }),
  ],
  [/^START REPLICA USER = /, () => done({ kind: 'start-replica' })],
  [
    /^SHOW REPLICA STATUS$/,
    () => facts({ kind: 'replica-status' }, (status) => [replicaRow(status)]),
  ],
  [
    /FROM performance_schema\.replication_applier_status_by_\w+ WHERE LAST_ERROR_NUMBER <> 0/,
    () => facts({ kind: 'replica-status' }, applierErrors),
  ],
  [
    /^SET GLOBAL (.+)$/,
    ([, list = '']) => done({ kind: 'set-global', settings: settingsOf(list) }),
  ],
  [
    /^SHOW GLOBAL VARIABLES(?: WHERE Variable_name IN .*)?$/,
    () => facts({ kind: 'global-settings' }, variables),
  ],
  [
    /^SHOW GLOBAL STATUS LIKE 'Rpl\\_semi/,
    () => facts({ kind: 'semisync-status' }, semisyncCounters),
  ],
  [
    /FROM performance_schema\.global_status/,
    () => facts({ kind: 'semisync-status', withGtids: true }, semisyncCounters),
  ],
  [/FROM performance_schema\.variables_info/, () => facts({ kind: 'semisync-status' }, logBinRows)],
  // The simulated server does not report what sessions hold, so none of them moves.
  [/^SELECT CONNECTION_ID\(\) AS id$/, () => done({ kind: 'ping' })],
  // No instrument is ever off, and the sessions of root end before a node could list them.
  [
    /FROM performance_schema\.(?:setup_|threads\s+WHERE PROCESSLIST_USER = \?)/,
    () => done({ kind: 'ping' }),
  ],
  [
    /AS settings\s+FROM mysql\.user/,
    () => facts({ kind: 'ping' }, () => [{ ...limitedAccount, host: '%' }]),
  ],
  [/FROM mysql\.user|@@caching_sha2_password_private_key_path/, () => done({ kind: 'ping' })],
  [
    /FROM performance_schema\.metadata_locks/,
    () => facts({ kind: 'sessions-in-the-way' }, metadataLocks),
  ],
  [
    /FROM performance_schema\.data_lock_waits/,
    () => facts({ kind: 'sessions-in-the-way' }, rowLocks),
  ],
  [
    /^KILL (QUERY )?(\d+)$/,
    ([, query, id]) =>
      done({
        kind: 'kill',
        session: Number(id),
        what: query === undefined ? 'connection' : 'query',
      }),
  ],
];

/** Null for what the simulated server does not know. */
export function translate(sql: string, values: readonly (string | number)[]): Translation | null {
  for (const [text, toStatement] of forms) {
    const found = text.exec(sql);
    if (found !== null) return toStatement(found, values);
  }
  return null;
}

function done(statement: SimStatement): Translation {
  return { statement, rows: () => [] };
}

function value(statement: SimStatement, column: string): Translation {
  const rows = (answer: SimAnswer): readonly SqlRow[] =>
    answer.kind === 'value' ? [{ [column]: answer.value }] : [];
  return { statement, rows };
}

type Facts = ReadonlyMap<string, string>;

/** The translation for a statement that returns names and values. */
function facts(statement: SimStatement, read: (found: Facts) => readonly SqlRow[]): Translation {
  return {
    statement,
    rows: (answer) => read(new Map(answer.kind === 'rows' ? answer.rows : [])),
  };
}

const reader = 'reader';

/** Rows of `metadata_locks`, each with a holder and the applier waiting for it. */
function metadataLocks(found: Facts): readonly SqlRow[] {
  return [...found]
    .filter(([, resource]) => !isOfRows(resource))
    .flatMap(([id, object]) => [
      { object, type: 'SHARED_READ', status: 'GRANTED', id, user: reader },
      { object, type: 'EXCLUSIVE', status: 'PENDING', id: null, user: null, is_applier: 1 },
    ]);
}

function rowLocks(found: Facts): readonly SqlRow[] {
  return [...found]
    .filter(([, resource]) => isOfRows(resource))
    .map(([id, object]) => ({ object, id, user: reader }));
}

function isOfRows(resource: string): boolean {
  return resource.startsWith('row:') || resource.startsWith('table:');
}

function variable(name: string, setting: string | undefined): SqlRow {
  return { Variable_name: name, Value: setting };
}

/** Not part of the model, and without an effect that anybody could see in it. */
const unmodelled: readonly string[] = [
  'innodb_strict_mode',
  'rpl_semi_sync_source_timeout',
  'rpl_semi_sync_source_wait_for_replica_count',
];

/** `a = 1, GLOBAL b = ON` */
function settingsOf(list: string): Partial<GlobalSettings> {
  const settings = list.split(', GLOBAL ').flatMap((assignment): [string, unknown][] => {
    const [name = '', text = ''] = assignment.split(' = ');
    if (unmodelled.includes(name)) return [];
    const [key] = Object.entries(settingNames).find(([, each]) => each === name) ?? [];
    if (key === undefined) throw new RangeError(`the simulated server has no setting ${name}`);
    if (key === 'semisyncWaitPoint') return [[key, text]];
    return [[key, /^\d$/.test(text) ? Number(text) : text === 'ON']];
  });
  return Object.fromEntries(settings) as Partial<GlobalSettings>;
}

const version = parseVersion(simulatedVersion);

/** Variables that the model lacks have the values that a node configures. */
function variables(settings: Facts): readonly SqlRow[] {
  const configured = version === null ? [] : requiredSettings(version);
  const modelled = Object.entries(settingNames).map(([key, name]) => {
    const text = settings.get(key) ?? '';
    return variable(name, { true: 'ON', false: 'OFF' }[text] ?? text);
  });
  return [
    ...configured.map(({ name, configured: text }) => variable(name, text)),
    variable('log_bin', 'ON'),
    ...modelled,
  ];
}

function semisyncCounters(status: Facts): readonly SqlRow[] {
  return [...status].map(([name, count]) => ({
    ...variable(`Rpl_semi_sync_source_${name}`, count),
    wait_point: status.get('wait_point'),
    executed: status.get('executed'),
  }));
}

/** See `BinlogSwitch`. */
function logBinRows(status: Facts): readonly SqlRow[] {
  const at = status.get('log_bin_set_at');
  return at === undefined ? [] : [{ at, user: 'root', host: 'localhost' }];
}

const running: Readonly<Record<string, string>> = { running: 'Yes', connecting: 'Connecting' };

function replicaRow(status: Facts): SqlRow {
  return {
    Replica_IO_Running: running[status.get('receiver') ?? ''] ?? 'No',
    Replica_SQL_Running: running[status.get('applier') ?? ''] ?? 'No',
    ...errorColumns('Last_IO', status.get('receiver_error')),
    ...errorColumns('Last_SQL', status.get('applier_error')),
    Retrieved_Gtid_Set: status.get('retrieved'),
    Seconds_Behind_Source: null,
  };
}

/** Splits an error into its number and its message. */
function errorOf(text = ''): { readonly number: string; readonly message: string } {
  const [number = ''] = text.split(' ');
  return { number: number === '' ? '0' : number, message: text.slice(number.length + 1) };
}

function errorColumns(prefix: string, text: string | undefined): SqlRow {
  const { number, message } = errorOf(text);
  return { [`${prefix}_Errno`]: number, [`${prefix}_Error`]: message };
}

/** The model's applier errors name no transaction. */
function applierErrors(status: Facts): readonly SqlRow[] {
  const error = errorOf(status.get('applier_error'));
  return error.number === '0' ? [] : [{ ...error, gtid: '' }];
}
