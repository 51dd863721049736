/** The environment variables that binraft reads. */
export const environment: {
  readonly mysqld: string | undefined;
  readonly noColor: boolean;
  readonly passwordFile: string | undefined;
  readonly searchPath: string;
  readonly xdgCacheHome: string | undefined;
} = {
  mysqld: process.env['BINRAFT_MYSQLD'],
  noColor: process.env['NO_COLOR'] !== undefined,
  passwordFile: process.env['BINRAFT_PASSWORD_FILE'],
  searchPath: process.env['PATH'] ?? '',
  xdgCacheHome: process.env['XDG_CACHE_HOME'],
};
