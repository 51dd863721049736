/** The environment variables that binraft reads. */
export const environment: {
  readonly configFile: string | undefined;
  readonly node: string | undefined;
  readonly zone: string | undefined;
  readonly mysqld: string | undefined;
  readonly noColor: boolean;
  readonly primaryService: string | undefined;
  readonly kubernetes: { readonly host: string; readonly port: number };
  readonly passwordFile: string | undefined;
  readonly caFile: string | undefined;
  readonly searchPath: string;
  readonly xdgCacheHome: string | undefined;
} = {
  configFile: process.env['BINRAFT_CONFIG'] || undefined,
  node: process.env['BINRAFT_NODE'] || undefined,
  zone: process.env['BINRAFT_ZONE'] || undefined,
  mysqld: process.env['BINRAFT_MYSQLD'],
  noColor: process.env['NO_COLOR'] !== undefined,
  primaryService: process.env['BINRAFT_PRIMARY_SERVICE'] || undefined,
  kubernetes: {
    host: process.env['KUBERNETES_SERVICE_HOST'] || 'kubernetes.default.svc',
    port: Number(process.env['KUBERNETES_SERVICE_PORT'] || 443),
  },
  passwordFile: process.env['BINRAFT_PASSWORD_FILE'],
  caFile: process.env['BINRAFT_CA_FILE'] || undefined,
  searchPath: process.env['PATH'] ?? '',
  xdgCacheHome: process.env['XDG_CACHE_HOME'],
};

/** Removes systemd's socket from the environment, or mysqld would report there as the service. */
export function takeNotifySocket(): string | undefined {
  const socket = process.env['NOTIFY_SOCKET'];
  delete process.env['NOTIFY_SOCKET'];
  return socket;
}

/**
 * Each part of a node that writes to a frozen disk occupies a thread of Node's pool. The default
 * of four would leave none for other disks and for DNS. Call this before the pool's first use.
 */
export function enlargeThreadPool(): void {
  process.env['UV_THREADPOOL_SIZE'] ||= '16';
}
