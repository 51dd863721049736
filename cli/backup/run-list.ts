import { counted } from '../../base/counted.ts';
import { isUntrusted } from '../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { endOf, spanOf, stretchesOf } from '../../node/backup/backup-layout.ts';
import { openBackup } from '../../node/backup/open-backup.ts';
import { optionsText } from '../../node/backup/server-settings.ts';
import type { ObjectStore } from '../../node/backup/store/object-store.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { renderTable } from '../text/table.ts';
import type { Terminal } from '../text/terminal.ts';
import { timeText } from '../text/time-text.ts';
import { restoreAdvice, restoreWarnings } from './restore-warnings.ts';

/** What `binraft backup list --json` prints. Times are ISO 8601; sizes are before compression. */
export interface BackupListing {
  readonly target: string;
  readonly clusterId: string;
  readonly mysqlSeries: string | null;
  readonly serverOptions: Readonly<Record<string, string>> | null;
  readonly provenAt: string | null;
  readonly logBytes: number;
  /** `since` is null for a span that begins with the cluster. */
  readonly spans: readonly { readonly since: string | null; readonly until: string | null }[];
  readonly snapshots: readonly {
    readonly index: number;
    readonly takenAt: string;
    readonly takenBy: string;
    readonly mysqlVersion: string;
    readonly bytes: number;
    /** Whether the snapshot is untrusted, because the data of its node was found to differ. */
    readonly isSuspect: boolean;
  }[];
  readonly faults: readonly string[];
  /** Why a restore within the spans may fail. */
  readonly warnings: readonly string[];
}

/** `binraft backup list`: reads only `archive.json` and the manifests. */
export async function runList(
  store: ObjectStore,
  { isJson }: { readonly isJson: boolean },
  { terminal }: { readonly terminal: Terminal },
): Promise<void> {
  const backup = await openBackup(store);
  const listing = listingOf(backup);
  terminal.line(isJson ? JSON.stringify(listing, null, 2) : listingText(listing, terminal));
  if (!isJson && listing.spans.length > 0)
    terminal.line(`\nThe data was not read.\n${restoreAdvice(backup)}`);
}

function listingOf(backup: StoredBackup): BackupListing {
  const { store, identity, segments, faults, rebuilt } = backup;
  const settings = identity.serverSettings.at(-1);
  return {
    target: store.location,
    clusterId: identity.clusterId,
    mysqlSeries: settings?.mysqlSeries ?? null,
    serverOptions: settings?.options ?? null,
    provenAt: identity.provenAt,
    logBytes: segments.reduce((sum, { bytes }) => sum + bytes, 0),
    spans: stretchesOf(segments)
      .flatMap((stretch) => spanOf(stretch, identity) ?? [])
      .map(({ since, end }) => ({ since, until: endOf(end) ?? since })),
    snapshots: identity.snapshots.map(({ reachesAtMost: _, ...snapshot }) => ({
      ...snapshot,
      isSuspect: isUntrusted(snapshot, identity.suspicions),
    })),
    faults: [
      ...faults.map(({ what }) => what),
      ...rebuilt.map((name) => `${name} is damaged or missing`),
    ],
    warnings: restoreWarnings(backup),
  };
}

function listingText(listing: BackupListing, { hasColours: colours }: Terminal): string {
  const { mysqlSeries, serverOptions: options, provenAt, snapshots } = listing;
  const facts = [
    `Backup:          ${listing.target}`,
    `Cluster:         ${listing.clusterId || 'unknown'}`,
    `MySQL series:    ${mysqlSeries ?? 'not recorded'}`,
    `Server options:  ${options === null ? 'not recorded' : optionsText({ options })}`,
    `Last proof:      ${provenAt === null ? 'none' : timeText(provenAt)}`,
    `Contents:        ${counted(snapshots.length, 'snapshot')}, ${megabytes(listing.logBytes)} MB of log (before compression)`,
  ];
  const spans = listing.spans.map(({ since, until }) => [
    since === null ? 'the first transaction' : timeText(since),
    until === null ? '-' : timeText(until),
  ]);
  const rows = snapshots.map((one) => [
    timeText(one.takenAt),
    one.isSuspect ? `${one.takenBy} (data found to differ)` : one.takenBy,
    String(one.index),
    one.mysqlVersion,
    megabytes(one.bytes),
  ]);
  const headers = ['snapshot taken', 'node', 'log index', 'MySQL', 'MB'];
  return [
    facts.join('\n'),
    spans.length === 0
      ? 'Nothing can be restored.'
      : renderTable(['covered from', 'until'], spans, { colours }),
    ...(rows.length === 0 ? [] : [renderTable(headers, rows, { colours })]),
    ...[...listing.faults, ...listing.warnings].map((what) => `Warning: ${what}`),
  ].join('\n\n');
}

function megabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(1);
}
