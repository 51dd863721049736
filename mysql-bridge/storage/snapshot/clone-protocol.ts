import { z } from 'zod';
import { absenceMsAfter } from '../../../base/absence.ts';
import type { DamagedPage } from '../../formats/innodb/page-check.ts';
import type { ManifestHead } from '../../server/copy/snapshot-manifest.ts';

// The messages between the recipient of a clone and its donor. The recipient repeats its current
// step, so a lost message does no harm, and the donor notices a recipient that is gone.

const silentPollsMin = 12;
/** MySQL resumes a clone for five minutes, and another donor may be waiting. */
const silentPollsMax = 36;

/**
 * Either side gives up after this long without a message from the other. `workedMs` is the time
 * until the last message, after which the copy may have gone on for one more poll.
 */
export function cloneSilenceMs(workedMs: number, pollMs: number): number {
  const wantedMs = Math.max(silentPollsMin * pollMs, absenceMsAfter(workedMs + pollMs));
  return Math.min(silentPollsMax * pollMs, wantedMs);
}

const name = z.string().min(1).max(200);
const common = { id: name, recipient: name };

export const cloneRequestSchema = z.discriminatedUnion('step', [
  /** The clone must include the log up to `fromIndex`. The final reply is `offer`. */
  z.object({ ...common, step: z.literal('begin'), fromIndex: z.int().nonnegative() }),
  z.object({ ...common, step: z.literal('copy') }),
  /** The data has arrived. The final reply is `confirmed`. */
  z.object({ ...common, step: z.literal('confirm') }),
  z.object({ ...common, step: z.literal('cancel') }),
  /** The recipient has verified the pages of the clone. */
  z.object({
    ...common,
    step: z.literal('report'),
    damagedPage: z
      .object({
        file: z.string(),
        page: z.int().nonnegative(),
        /** Without it, the page has a wrong checksum. */
        lost: z.object({ what: z.enum(['page', 'file']), space: z.int() }).optional(),
      })
      .nullable(),
  }),
]);

export type CloneRequest = z.infer<typeof cloneRequestSchema>;

export type CloneStep =
  | { readonly step: 'begin'; readonly fromIndex: number }
  | { readonly step: 'copy' | 'confirm' | 'cancel' }
  | { readonly step: 'report'; readonly damagedPage: DamagedPage | null };

export interface CloneOffer {
  readonly head: ManifestHead;
  /** The size of the donor's data directory, without binlogs. */
  readonly tableBytes: number;
  /** The part of it that is copied. */
  readonly clonedBytes: number;
  readonly mebibytesPerSecond: number;
  /** The account with which the recipient logs in to the donor's MySQL. */
  readonly account: { readonly user: string; readonly password: string };
  readonly rootPassword: string;
}

export type CloneReply =
  | { readonly kind: 'wait' }
  | { readonly kind: 'offer'; readonly offer: CloneOffer }
  /** The donor was found healthy after the copy, and had nothing after `reachesAtMost`. */
  | { readonly kind: 'confirmed'; readonly reachesAtMost: number }
  | { readonly kind: 'refused'; readonly reason: string };
