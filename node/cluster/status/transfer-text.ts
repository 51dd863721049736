import { sizeText } from '../../../base/size-text.ts';
import {
  type CopyProgress,
  type TransferProgress,
  verifyRateFactor,
} from '../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';

/** What the node that receives this does, as in "n4 fetches a snapshot". */
export function transferKind(progress: TransferProgress | CopyProgress): string {
  return 'stage' in progress ? 'clones the data' : 'fetches a snapshot';
}

/** The part of the whole time that has passed, from 0 to 1. */
export function transferShare(progress: TransferProgress | CopyProgress): number {
  const share = progress.bytes / Math.max(1, progress.totalBytes);
  if (!('stage' in progress)) return share;
  const done = progress.stage === 'copying' ? verifyRateFactor * share : verifyRateFactor + share;
  return done / (verifyRateFactor + 1);
}

/** Donor, bytes, rate and time left. */
export function transferText(progress: TransferProgress | CopyProgress): string {
  const { donor, bytes, totalBytes, bytesPerSecond } = progress;
  const isVerifying = 'stage' in progress && progress.stage === 'verifying';
  const share = `${isVerifying ? 'verified ' : ''}${sizeText(bytes)} of ${sizeText(totalBytes)}`;
  if (donor === null) return `${share}, waiting for a donor`;
  // The first small files say nothing about the rate.
  if (bytesPerSecond === 0 || bytes < 1024 * 1024) return `${share} from ${donor}`;
  const seconds = Math.ceil((totalBytes - bytes) / bytesPerSecond + laterSeconds(progress));
  const left = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `${share} from ${donor}, ${sizeText(bytesPerSecond)}/s, ${left} left`;
}

/** The duration of the verification that follows a copy. */
function laterSeconds(progress: TransferProgress | CopyProgress): number {
  if (!('stage' in progress) || progress.stage === 'verifying') return 0;
  const { totalBytes, bytesPerSecond, bytesPerSecondMax = Infinity } = progress;
  return totalBytes / (verifyRateFactor * Math.min(bytesPerSecond, bytesPerSecondMax));
}
