import type { Clock } from '../../base/clock.ts';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { BothSettings } from '../import/core/setting-differences.ts';
import type { BinlogWriter, SourcePosition } from '../import/core/source-position.ts';
import type { RunSql } from '../import/move/sql.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';

/** What a source needs to know about this host and the new cluster. */
export interface AdoptingHost {
  readonly installation: MySqlInstallation;
  /** The values of `--mysql-option`. */
  readonly given: MySqlOptions;
  /** The values of `--ignore-settings`. */
  readonly ignoredSettings?: readonly string[];
  /** The options of `node.yaml` and `given`, by their plain names. */
  readonly clusterOptions: ReadonlyMap<string, string>;
  /** The accounts that `node.yaml` names, as `user@host`. */
  readonly ownAccounts: ReadonlySet<string>;
  /** A directory for a temporary server, on the disk that gets the copy. */
  readonly scratch: string;
  /** Null for no limit. */
  readonly mebibytesPerSecond: number | null;
  readonly clock: Clock;
}

/** What the check has found out about a source. Version 0.5.0 stored no optional field. */
export interface SourceSurvey {
  readonly description: readonly string[];
  readonly schemas: readonly string[];
  readonly bytes: number;
  /** The part of `bytes` that a take-over moves. */
  readonly movedBytes?: number;
  /** The server options that the data needs, also those that have MySQL's defaults. */
  readonly options: MySqlOptions;
  /** The source has `partial_revokes`, so the schemas in its grants are not patterns. */
  readonly hasLiteralGrants: boolean;
  /** A partial copy is continued only while this stays the same. Null if it never is. */
  readonly fingerprint: string | null;
  /** The paths of the files and directories that belong to no table or schema. */
  readonly strays?: readonly string[];
  /** The tables whose full-text indexes are built again. */
  readonly rebuilt?: readonly TableName[];
  /** The default time zone: an offset, a name, or SYSTEM. Absent if it is unknown. */
  readonly zone?: string | undefined;
  /** The source's settings that change results, as options and as settings of the cluster. */
  readonly taken?: { readonly options: MySqlOptions; readonly settings: MySqlOptions };
  /** See `AdoptedCopy`. */
  readonly upstream?: readonly string[];
}

/** What is known about a copy's place in the source's binlog before a server has run on it. */
export interface CopyOrigin {
  /** The `server_uuid` of the source; empty if the files do not tell it. */
  readonly uuid: string;
  /** The copy has everything before this position. */
  readonly position: SourcePosition | null;
  /** A clone also knows the position of its last commit, which is at most `latest`. */
  readonly clone: { readonly latest: SourcePosition | null } | null;
  /** Present if the source's directory has the binlog of `position`. */
  readonly writer?: BinlogWriter | null;
}

/** A running server or a directory. */
export interface PhysicalSource {
  readonly name: string;
  readonly method: string;
  /** Adds notes and objections. Null if an objection keeps the rest from being examined. */
  check(findings: FindingList): Promise<SourceSurvey | null>;
  /** Tries the first step of the copy. Rejects with the reason and a remedy if that fails. */
  rehearse(survey: SourceSurvey): Promise<void>;
  settings(): Promise<Omit<BothSettings, 'cluster'>>;
  copy(target: string, survey: SourceSurvey, onBytes: (bytes: number) => void): Promise<CopyOrigin>;
  /** Rejects if the files have changed since the check, or a server runs on them. */
  confirm?(survey: SourceSurvey): Promise<void>;
  /** The name by which the copy knows the time zone of the source's host; null if unknown. */
  systemZone(copy: RunSql): Promise<string | null>;
}
