import { isSwitchedOn } from './option-names.ts';

/** Options that mysqld accepts, and with which a node cannot work or keep its guarantees. */
interface UnworkableOptions {
  readonly names: readonly string[];
  /** Values that change nothing, or nothing that matters. */
  readonly isHarmless: (value: string) => boolean;
  readonly allowed: string;
  readonly reason: string;
}

const never = (): boolean => false;
const isSwitchedOff = (value: string): boolean => !isSwitchedOn(value);
const oneDirectory =
  "a node copies and replaces its server's data as one directory; to use another disk, move dataDirectory";

const unworkable: readonly UnworkableOptions[] = [
  {
    names: [
      'innodb_data_home_dir',
      'innodb_directories',
      'innodb_doublewrite_dir',
      'innodb_log_group_home_dir',
      'innodb_undo_directory',
    ],
    isHarmless: (value) => /^(?:\.\/?)?$/.test(value),
    allowed: './',
    reason: oneDirectory,
  },
  {
    names: ['innodb_data_file_path'],
    isHarmless: (value) => !value.includes('/'),
    allowed: 'file names without a directory',
    reason: oneDirectory,
  },
  {
    names: ['tmpdir'],
    isHarmless: (value) => value.split(':').every((path) => path.startsWith('/')),
    allowed: 'absolute paths, separated by colons',
    reason: 'a relative path leads into the data directory, which a rebuild replaces',
  },
  {
    names: ['default_table_encryption', 'innodb_redo_log_encrypt', 'innodb_undo_log_encrypt'],
    isHarmless: isSwitchedOff,
    allowed: 'OFF',
    reason:
      'the Raft log would still hold every row in clear text; encrypt the file system instead',
  },
  {
    names: ['early_plugin_load'],
    isHarmless: (value) => value === '',
    allowed: 'nothing',
    reason: 'a cluster uses no keyring; other plugins go under plugin_load_add',
  },
  {
    names: ['innodb_flush_method'],
    isHarmless: (value) => !/^(?:[23]$|[ln])/i.test(value.trim()),
    allowed: 'fsync, O_DSYNC, O_DIRECT or O_DIRECT_NO_FSYNC',
    reason: 'the Raft log drops what MySQL reports as synced, which a power cut would then lose',
  },
  {
    names: ['innodb_checksum_algorithm'],
    isHarmless: (value) => !/^(?:[45]$|(?:strict_)?n)/i.test(value.trim()),
    allowed: 'crc32, innodb, or their strict forms',
    reason: 'a page that a power cut has torn would pass for intact',
  },
  {
    names: ['init_connect'],
    isHarmless: (value) => !/session_track_(?:gtids|schema|system_variables)/i.test(value),
    allowed: 'statements that leave session tracking alone',
    reason: "the proxy needs MySQL's reports of each session",
  },
  {
    names: ['offline_mode', 'transaction_read_only'],
    isHarmless: isSwitchedOff,
    allowed: 'OFF',
    reason: 'the cluster could not serve applications',
  },
  {
    names: ['lower_case_table_names'],
    isHarmless: (value) => value !== '2',
    allowed: '0 or 1',
    reason: 'the value 2 needs a file system that ignores case',
  },
  {
    names: ['thread_handling'],
    isHarmless: (value) => value.toLowerCase() === 'one-thread-per-connection',
    allowed: 'one-thread-per-connection',
    reason: 'the node keeps several connections to its server',
  },
  {
    names: ['chroot', 'help', 'tc_heuristic_recover', 'validate_config', 'version'],
    isHarmless: never,
    allowed: 'nothing',
    reason: 'mysqld would not run as the server of a node',
  },
];

/** Why a node cannot work with this option, and what is allowed; null when it can. */
export function unworkableReason(plainName: string, value: string): string | null {
  const found = unworkable.find(({ names }) => names.includes(plainName));
  if (found === undefined || found.isHarmless(value)) return null;
  return `${found.reason}; allowed: ${found.allowed}`;
}
