import type { Clock } from '../../base/clock.ts';
import type { MySqlInstallation } from '../../mysql-bridge/replication/server/mysql-server.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { SourcePosition } from '../import/core/source-position.ts';
import type { RunSql } from '../import/move/sql.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';

/** What a source needs to know about this host and the new cluster. */
export interface AdoptingHost {
  readonly installation: MySqlInstallation;
  /** The values of `--mysql-option`. */
  readonly given: MySqlOptions;
  /** The accounts that `node.yaml` names, as `user@host`. */
  readonly ownAccounts: ReadonlySet<string>;
  /** A directory for a temporary server. */
  readonly scratch: string;
  /** Null for no limit. */
  readonly mebibytesPerSecond: number | null;
  readonly clock: Clock;
}

/** What the check has found out about a source. */
export interface SourceSurvey {
  readonly description: readonly string[];
  readonly schemas: readonly string[];
  readonly bytes: number;
  /** The server options that the data needs, also those that have MySQL's defaults. */
  readonly options: MySqlOptions;
  /** The source has `partial_revokes`, so the schemas in its grants are not patterns. */
  readonly hasLiteralGrants: boolean;
  /** A partial copy is continued only while this stays the same. Null if it never is. */
  readonly fingerprint: string | null;
}

/** What is known about a copy's place in the source's binlog before a server has run on it. */
export interface CopyOrigin {
  /** The `server_uuid` of the source; empty if the files do not tell it. */
  readonly uuid: string;
  /** The copy has everything before this position. */
  readonly position: SourcePosition | null;
  /** A clone also knows the position of its last commit, which is at most `latest`. */
  readonly clone: { readonly latest: SourcePosition | null } | null;
}

/** A running server or a directory. */
export interface PhysicalSource {
  readonly name: string;
  readonly method: string;
  /** Adds notes and objections. Null if an objection keeps the rest from being examined. */
  check(findings: FindingList): Promise<SourceSurvey | null>;
  copy(target: string, survey: SourceSurvey, onBytes: (bytes: number) => void): Promise<CopyOrigin>;
  /** Rejects if the files have changed since the check. */
  confirm?(survey: SourceSurvey): Promise<void>;
  /** The name by which the copy knows the time zone of the source's host; null if unknown. */
  systemZone(copy: RunSql): Promise<string | null>;
}
