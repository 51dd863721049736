/**
 * A variable that a session may not change: it affects what a statement does to tables, and the
 * binlog does not carry it, so the replicas would do something else. The variables that the binlog
 * does carry (`sql_mode`, `time_zone`, character sets and others) are not listed here.
 */
export interface SessionSetting {
  /** The name as SHOW VARIABLES prints it. */
  readonly name: string;
  /** The value on all servers, unless `mysql.options` has another. Lower case, without quotes. */
  readonly standard: string;
  /** The two parts of "SET name is refused: REASON; INSTEAD". */
  readonly reason: string;
  readonly instead: string;
}

export const sessionSettings: readonly SessionSetting[] = [
  {
    name: 'sql_log_bin',
    standard: 'on',
    reason: 'what is written without a binlog would be on one node alone',
    instead:
      'leave that line out; a dump made with mysqldump --set-gtid-purged=OFF does not have it',
  },
  {
    name: 'gtid_next',
    standard: 'automatic',
    reason: 'the cluster numbers transactions by itself',
    instead: 'leave that line out; mysqlbinlog does with --skip-gtids',
  },
  {
    name: 'default_week_format',
    standard: '0',
    reason:
      'other nodes would compute WEEK() in generated columns and defaults with their own setting',
    instead: 'name the mode in the call, as in WEEK(day, 3)',
  },
  {
    name: 'innodb_ft_enable_stopword',
    standard: 'on',
    reason: 'other nodes would fill a FULLTEXT index with other words',
    instead: 'set it under mysql.options in the node.yaml of every node, and do a rolling restart',
  },
  {
    name: 'innodb_ft_user_stopword_table',
    standard: '',
    reason: 'other nodes would fill a FULLTEXT index with other words',
    instead:
      'set innodb_ft_server_stopword_table under mysql.options in the node.yaml of every node, and do a rolling restart',
  },
  {
    name: 'div_precision_increment',
    standard: '4',
    reason: 'other nodes would compute divisions in generated columns with their own setting',
    instead: 'give the dividend more places, as in CAST(a AS DECIMAL(30, 10)) / b',
  },
];

const synonyms: ReadonlyMap<string, string> = new Map([
  ['1', 'on'],
  ['true', 'on'],
  ['0', 'off'],
  ['false', 'off'],
  ['null', ''],
]);

export function restrictedSetting(name: string): SessionSetting | undefined {
  return sessionSettings.find((setting) => setting.name === name);
}

/** Whether `value` is the one that all servers have. */
export function isHarmless(
  { name, standard }: SessionSetting,
  value: string,
  serverSettings: Readonly<Record<string, string>> = {},
): boolean {
  return isSameValue(value, 'default') || isSameValue(value, serverSettings[name] ?? standard);
}

/** Whether two texts mean the same value of a system variable. */
export function isSameValue(one: string, other: string): boolean {
  const plain = (text: string): string => synonyms.get(text.toLowerCase()) ?? text.toLowerCase();
  return plain(one) === plain(other);
}
