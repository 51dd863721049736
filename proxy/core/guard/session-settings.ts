/**
 * A variable that a session may not set as it likes: it changes what a statement does to tables,
 * and the binlog does not carry it, so other nodes would do something else. Those it does carry
 * (`sql_mode`, `time_zone`, character sets, …) are no rows here.
 *
 * To add one, write a row below: `name` as SHOW VARIABLES has it, in lower case; `allowed` the
 * values that do no harm, in lower case and without quotes (DEFAULT always is one: it is what all
 * servers are configured with); `reason` and `instead` are told to whoever sets it, as in "SET
 * default_week_format is refused: REASON; INSTEAD".
 * `test/proxy/core/guard/statement-guard.test.ts` checks the rows; docs/developing/sql.md lists
 * them for users.
 */
export interface SessionSetting {
  readonly name: string;
  readonly allowed: readonly string[];
  readonly reason: string;
  readonly instead: string;
}

const on: readonly string[] = ['1', 'on', 'true'];

export const sessionSettings: readonly SessionSetting[] = [
  {
    name: 'sql_log_bin',
    allowed: on,
    reason: 'what is written without a binlog would be on one node alone',
    instead:
      'leave that line out; a dump made with mysqldump --set-gtid-purged=OFF does not have it',
  },
  {
    name: 'gtid_next',
    allowed: ['automatic'],
    reason: 'the cluster numbers transactions by itself',
    instead: 'leave that line out; mysqlbinlog does with --skip-gtids',
  },
  {
    name: 'default_week_format',
    allowed: ['0'],
    reason: 'other nodes would compute WEEK() in generated columns and defaults by their own',
    instead: 'name the mode in the call, as in WEEK(day, 3)',
  },
  {
    name: 'innodb_ft_enable_stopword',
    allowed: on,
    reason: 'other nodes would fill a FULLTEXT index with other words',
    instead: 'set it under mysql.options in the node.yaml of every node, and restart them in turn',
  },
  {
    name: 'innodb_ft_user_stopword_table',
    allowed: ['', 'null'],
    reason: 'other nodes would fill a FULLTEXT index with other words',
    instead:
      'set innodb_ft_server_stopword_table under mysql.options in the node.yaml of every node, and restart them in turn',
  },
  {
    name: 'div_precision_increment',
    allowed: ['4'],
    reason: 'other nodes would compute divisions in generated columns by their own',
    instead: 'give the dividend more places, as in CAST(a AS DECIMAL(30, 10)) / b',
  },
];
