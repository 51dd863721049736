import type { Validity } from '../../base/x509.ts';
import type { OwnProblem } from '../cluster/status/problems.ts';

const warningMsMax = 14 * 86_400_000;

/** A certificate with a short life is renewed late, so it gets a warning only in its last fifth. */
export function certificateProblems(
  validity: Validity | null,
  nowMs: number,
): readonly OwnProblem[] {
  if (validity === null) return [];
  const { fromMs, untilMs } = validity;
  if (untilMs - nowMs > Math.min(warningMsMax, (untilMs - fromMs) / 5)) return [];
  const text = `its certificate for clients ${untilMs < nowMs ? 'expired' : 'expires'} at ${new Date(untilMs).toISOString()}`;
  return [{ code: 'certificate-expires', text }];
}
