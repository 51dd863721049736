import { sizeText } from '../../base/size-text.ts';
import type {
  CopyProgress,
  TransferProgress,
} from '../../mysql-bridge/replication/snapshot/core/snapshot-status.ts';

/** What the node that receives this does, as in "n4 fetches a snapshot". */
export function transferKind(progress: TransferProgress | CopyProgress): string {
  return 'stage' in progress ? 'clones the data' : 'fetches a snapshot';
}

/** Donor, bytes, rate and time left. */
export function transferText(progress: TransferProgress | CopyProgress): string {
  const { donor, bytes, totalBytes, bytesPerSecond } = progress;
  const isVerifying = 'stage' in progress && progress.stage === 'verifying';
  const share = `${isVerifying ? 'verified ' : ''}${sizeText(bytes)} of ${sizeText(totalBytes)}`;
  if (donor === null) return `${share}, waiting for a donor`;
  // The first small files say nothing about the rate.
  if (bytesPerSecond === 0 || bytes < 1024 * 1024) return `${share} from ${donor}`;
  const seconds = Math.ceil((totalBytes - bytes) / bytesPerSecond);
  const left = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `${share} from ${donor}, ${sizeText(bytesPerSecond)}/s, ${left} left`;
}
