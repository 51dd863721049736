/** What a backup process tells every node, every few seconds. Times are ISO 8601. */
export interface BackupReport {
  /** The id under which the process writes to its backup. */
  readonly writer: string;
  /** The id of the process that wrote to the same backup before; null for a new backup. */
  readonly replaces: string | null;
  /** A URL, the directory that `node.yaml` names, or `HOST:DIRECTORY`. */
  readonly target: string;
  /** The node that runs the process, or the host on which somebody started it. */
  readonly runsOn: string;
  /** `claiming`: it asks for the lease, and has written nothing yet. */
  readonly state: 'claiming' | 'running' | 'stopped';
  /** Whether it copies new commits continuously. */
  readonly isFollowed: boolean;
  /** The newest log index in the backup. */
  readonly index: number;
  /** The backup has everything that was acknowledged before this time. */
  readonly completeUntil: string | null;
  /** When the last proof passed: a trial restore whose data was compared with the cluster. */
  readonly provenAt: string | null;
  /** Why the last proof failed; null if it passed, or there was none. */
  readonly proofFailure: string | null;
  /** Which part of the log the backup lacks; null if it lacks none. */
  readonly gap: string | null;
  /** Why it is not copying; null while it is. */
  readonly failure: string | null;
  /** Why it keeps data that may be older than `keepDays`. */
  readonly retentionHold?: string | null | undefined;
}

/** One backup target, as one node knows it. */
export interface WatchedBackup {
  readonly target: string;
  /** The last report; null if `node.yaml` names the target, and no process has reported. */
  readonly report: BackupReport | null;
  /** The time since that report, or since the node started. */
  readonly silentMs: number;
  /** The time since the backup was last up to date. Absent without a report. */
  readonly ageMs?: number;
  /** Equals `ageMs`, but is null unless the backup should run continuously. */
  readonly lagMs: number | null;
}
