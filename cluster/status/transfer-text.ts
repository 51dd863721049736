import { sizeText } from '../../base/size-text.ts';
import type { TransferProgress } from '../../mysql-bridge/snapshot/core/snapshot-status.ts';

/** Donor, bytes, rate and time left. */
export function transferText({
  donor,
  bytes,
  totalBytes,
  bytesPerSecond,
}: TransferProgress): string {
  const share = `${sizeText(bytes)} of ${sizeText(totalBytes)}`;
  if (donor === null) return `${share}, waiting for a donor`;
  // The first small files say nothing about the rate.
  if (bytesPerSecond === 0 || bytes < 1024 * 1024) return `${share} from ${donor}`;
  const seconds = Math.ceil((totalBytes - bytes) / bytesPerSecond);
  const left = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `${share} from ${donor}, ${sizeText(bytesPerSecond)}/s, ${left} left`;
}
