import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import type { ServerTuning } from '../config/server-config.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { InternalAccount, MySqlInstallation } from '../mysql-server.ts';

/** Sessions that can be opened only while the server has no client yet. */
export interface EarlySessions {
  /** The last step of each start. If it rejects, the server is killed. */
  open(control: SqlConnection, server: MysqldOptions): Promise<void>;
  /** Called before the server is stopped, because open sessions would delay its shutdown. */
  close(): void;
}

/** What a node needs to know to run its mysqld. */
export interface MysqldOptions {
  readonly installation: MySqlInstallation;
  /** This server's own directory, with its data, logs, generated configuration and secrets. */
  readonly directory: string;
  readonly port: number;
  readonly adminPort: number;
  readonly serverId: number;
  /** The first byte of UUID_SHORT(), below 128. By default it is taken from `serverId`. */
  readonly uuidPrefix?: number;
  readonly account: InternalAccount;
  /** The file from which the account's password is derived, for error messages. */
  readonly secretFile?: string;
  readonly tuning: ServerTuning;
  /** The server's certificate and key as concatenated PEM. Without them it has no TLS. */
  readonly identity?: string | null;
  /** Returns the private RSA key for passwords. Without it the server has a key of its own. */
  readonly passwordKey?: (() => Promise<string>) | undefined;
  /** With a key, the server sees the client addresses that are announced with it. */
  readonly addressKey?: string | undefined;
  readonly earlySessions?: EarlySessions | undefined;
  /** Whether the lines of the error log also go to `logger`. */
  readonly isLogCopied?: boolean;
  /** A start fails when the server has made no progress for this long. */
  readonly startTimeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}
