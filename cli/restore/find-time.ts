import { spanText } from '../../base/span-text.ts';
import { ageOf, clockSkewMsMax } from '../../base/wall-time.ts';
import { decodeEntryPayload } from '../../mysql-bridge/formats/binlog/entry-payload.ts';
import { formatGtid } from '../../mysql-bridge/formats/binlog/gtid.ts';
import { readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { endOf, spanOf, startsFor, stretchesOf } from '../../node/backup/backup-layout.ts';
import { BackupLog } from '../../node/backup/backup-log.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { crossingOf, isClearlyBefore } from '../../node/backup/log-times.ts';
import type { SegmentManifest } from '../../node/backup/manifests.ts';
import { commitTimeOf } from '../../node/backup/read-entry.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { asTyped } from '../text/own-command.ts';
import { timeText } from '../text/time-text.ts';

// Finds the restore point for `--to-time`, from the manifests and at most three segments. A wrong
// clock can make that point ambiguous. The operator must then choose a GTID.

/** A clock that is wrong by no more than this has drifted, and its dates are still of use. */
const slightErrorMsMax = 60_000;

export interface WantedTime {
  readonly ms: number;
  /** The time on this host. It exposes dates that have not come yet. */
  readonly nowMs?: number;
}

export interface RestorePoint {
  /** The last log index to restore. */
  readonly last: LogIndex;
  /** Names the transactions that a slightly wrong clock may have put on the wrong side. */
  readonly clockWarning?: string;
}

type Time = string | null | undefined;

interface Doubt {
  /** A slight doubt causes a warning, and any other one a refusal. */
  readonly isSlight: boolean;
  readonly text: string;
}

interface Commit {
  /** The log index at which the transaction begins. */
  readonly index: number;
  readonly gtid: string;
  readonly time: string;
}

/** The commits on both sides of the point where the log passes a time. */
interface Cut {
  readonly before: readonly Commit[];
  readonly after: readonly Commit[];
}

/** Rejects with RESTORE_MOMENT_UNKNOWN or BACKUP_DAMAGED. */
export async function findTime(backup: StoredBackup, wanted: WantedTime): Promise<RestorePoint> {
  const { ms } = wanted;
  const cut = await cutAt(backup, ms);
  const [previous, next] = [cut.before.at(-1), cut.after[0]];
  const stretch = stretchesOf(backup.segments)
    .filter((one) => (previous?.index ?? 0) <= (one.at(-1)?.last ?? 0))
    .find((one) => ms <= Date.parse(endOf(one.at(-1) ?? null) ?? ''));
  const end = stretch?.at(-1);
  if (stretch === undefined || end === undefined) {
    const until = endOf(backup.segments.at(-1) ?? null);
    throw unknown(
      `${timeText(ms)} is after the end of the backup${until === null ? '' : `, ${timeText(until)}`}: leave out --to-time to restore all of it`,
    );
  }
  const last = logIndex(Math.min(end.last, (next?.index ?? Infinity) - 1));
  const doubts = [
    await laterCommitDoubt(backup, cut, ms),
    last < end.last ? nextCommitDoubt(backup, cut, wanted) : endDoubt(backup, end, wanted),
    previousCommitDoubt(backup, cut, ms),
  ].filter((one) => one !== null);
  const doubt = doubts.find(({ isSlight }) => !isSlight);
  if (doubt !== undefined)
    throw unknown(
      `a clock was wrong, so it is not certain what had committed by ${timeText(ms)}. ${doubt.text}. \`${asTyped('binraft backup log')}\` lists the transactions in their true order`,
    );
  const hasCommit = (previous?.index ?? 0) >= (stretch[0]?.first ?? 1);
  if (!hasCommit || startsFor(last, stretch, backup.identity).length === 0)
    checkStart(backup, stretch, ms);
  const [slight] = doubts;
  if (slight === undefined) return { last };
  const clockWarning = `the clocks differed, and the restore goes by that of the primary. ${slight.text}.`;
  return { last, clockWarning };
}

async function cutAt(backup: StoredBackup, ms: number): Promise<Cut> {
  const { segments } = backup;
  const { at } = crossingOf(segments, ms);
  const commits = await commitsIn(backup, segments[at]);
  const split = commits.findIndex(({ time }) => Date.parse(time) > ms);
  if (split > 0) return { before: commits.slice(0, split), after: commits.slice(split) };
  const earlier = at === -1 ? segments : segments.slice(0, at);
  const before = await commitsIn(backup, earlier.findLast(hasCommits));
  return { before, after: commits };
}

async function commitsIn(
  backup: StoredBackup,
  segment: SegmentManifest | undefined,
): Promise<readonly Commit[]> {
  if (segment === undefined) return [];
  const [first, last] = [logIndex(segment.first), logIndex(segment.last)];
  const commits: Commit[] = [];
  for await (const entries of readLog(new BackupLog(backup, last), { first, last }))
    for (const entry of entries) {
      const ms = commitTimeOf(entry);
      if (ms === null) continue;
      const gtid = formatGtid(decodeEntryPayload(entry.payload).gtid);
      commits.push({ index: entry.index, gtid, time: new Date(ms).toISOString() });
    }
  return commits;
}

/** A commit that is dated by the wanted time follows one that is dated after it. */
async function laterCommitDoubt(
  backup: StoredBackup,
  { after }: Cut,
  ms: number,
): Promise<Doubt | null> {
  const [next] = after;
  if (next === undefined) return null;
  const following = backup.segments.filter(({ first }) => first > next.index);
  const at = following.findLastIndex(({ earliestCommit }) => msOf(earliestCommit) <= ms);
  const commits = [...after, ...(await commitsIn(backup, following[at]))];
  const later = commits.findLast(({ time }) => msOf(time) <= ms);
  if (later === undefined) return null;
  const times = [
    ...commits.filter(({ index }) => index <= later.index).map(({ time }) => time),
    ...following.slice(0, Math.max(at, 0)).map(({ latestCommit }) => latestCommit),
  ];
  return {
    // The clocks of two primaries always differ a little.
    isSlight: latestOf(times) - earliestOf(times) <= clockSkewMsMax,
    text: `${datedText(next)}, but the later ${datedText(later)}. Give --to-gtid ${later.gtid} to include both, or --before-gtid ${next.gtid} to include neither`,
  };
}

/** The first commit that is left out is dated too late, so it may belong to the restore. */
function nextCommitDoubt(backup: StoredBackup, { after }: Cut, wanted: WantedTime): Doubt | null {
  const [next] = after;
  if (next === undefined) return null;
  const nextMs = msOf(next.time);
  const ahead = backup.segments
    .flatMap(({ datedAhead }) => datedAhead ?? [])
    .find(({ first, last }) => first <= next.index && next.index <= last);
  if (nextMs - (ahead?.mostMs ?? Infinity) > wanted.ms) return null;
  const errorMs = Math.max(
    ahead?.leastMs ?? 0,
    nextMs - earliestOf(after.map(({ time }) => time)),
    provenErrorMs(backup, next, wanted),
  );
  const isSlight = errorMs <= slightErrorMsMax;
  if (errorMs <= clockSkewMsMax || (isSlight && nextMs - slightErrorMsMax > wanted.ms)) return null;
  return {
    isSlight,
    text: `${datedText(next)}, but committed at least ${spanText(errorMs)} earlier. ${choiceText(next)}`,
  };
}

/** Nothing is left out, but the backup may lack commits, because its end is dated too late. */
function endDoubt(backup: StoredBackup, end: SegmentManifest, wanted: WantedTime): Doubt | null {
  const time = endOf(end);
  if (time === null || provenErrorMs(backup, { index: end.last, time }, wanted) <= clockSkewMsMax)
    return null;
  return {
    isSlight: false,
    text: `The log up to index ${end.last} is marked as complete until ${timeText(time)}, but ended earlier. Give --to-gtid with the last transaction that you want`,
  };
}

/** The last included commit is dated too early, so it may have come after the wanted time. */
function previousCommitDoubt(
  { segments }: StoredBackup,
  { before }: Cut,
  ms: number,
): Doubt | null {
  const previous = before.at(-1);
  if (previous === undefined) return null;
  const previousMs = msOf(previous.time);
  const earlier = segments.findLast((one) => one.last < previous.index && hasCommits(one));
  const own = segments.find(({ last }) => last >= previous.index);
  // Dates that are known to be ahead say nothing against this one.
  const errorMs =
    Math.max(
      latestOf([earlier?.latestCommit]) - (earlier?.datedAhead?.leastMs ?? 0),
      latestOf(before.map(({ time }) => time)) - (own?.datedAhead?.leastMs ?? 0),
    ) - previousMs;
  const isSlight = errorMs <= slightErrorMsMax;
  if (errorMs <= clockSkewMsMax || (isSlight && previousMs + slightErrorMsMax <= ms)) return null;
  return {
    isSlight,
    text: `${datedText(previous)}, but an earlier transaction has a later date. ${choiceText(previous)}`,
  };
}

/** By how much a date is later than that of something that happened after its log index. */
function provenErrorMs(
  { segments }: StoredBackup,
  { index, time }: Pick<Commit, 'index' | 'time'>,
  { ms, nowMs = Infinity }: WantedTime,
): number {
  const later = segments.filter(({ first }) => first > index).map((one) => one.earliestCommit);
  // A host on which the wanted time has not come yet may have a wrong clock itself.
  const hostMs = ms <= nowMs && ageOf(time, nowMs) === null ? nowMs : Infinity;
  return msOf(time) - Math.min(hostMs, earliestOf([...later, segments.at(-1)?.completeUntil]));
}

/** Throws unless the date of the oldest snapshot shows that these segments cover the time. */
function checkStart(backup: StoredBackup, stretch: readonly SegmentManifest[], ms: number): void {
  const since = spanOf(stretch, backup.identity)?.since ?? null;
  if (since === null) return;
  if (ms < Date.parse(since))
    throw unknown(
      `the backup does not cover ${timeText(ms)}: the next restorable time is about ${timeText(since)}`,
    );
  const former = backup.segments.findLast(({ last }) => last < (stretch[0]?.first ?? 0));
  if (isClearlyBefore(since, Date.parse(endOf(former ?? null) ?? '')))
    throw unknown(
      `a clock was wrong: the snapshot of ${timeText(since)} was taken later, perhaps after ${timeText(ms)}. Give --to-gtid or --before-gtid with a transaction from \`${asTyped('binraft backup log')}\``,
    );
}

function hasCommits({ latestCommit }: SegmentManifest): boolean {
  return latestCommit !== null;
}

/** NaN for no time, which fails every comparison. */
function msOf(time: Time): number {
  return Date.parse(time ?? '');
}

function earliestOf(times: readonly Time[]): number {
  return times.map(msOf).reduce((least, ms) => (ms < least ? ms : least), Infinity);
}

function latestOf(times: readonly Time[]): number {
  return times.map(msOf).reduce((most, ms) => (ms > most ? ms : most), -Infinity);
}

function datedText({ gtid, time }: Commit): string {
  return `${gtid} is dated ${timeText(time)}`;
}

function choiceText({ gtid }: Commit): string {
  return `Give --to-gtid ${gtid} to include it, or --before-gtid ${gtid} to leave it out`;
}

function unknown(message: string): BackupError {
  return new BackupError('RESTORE_MOMENT_UNKNOWN', message);
}
