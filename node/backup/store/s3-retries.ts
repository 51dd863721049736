import type { S3ClientConfig } from '@aws-sdk/client-s3';
import { absenceMsMax } from '../../../base/absence.ts';
import { cutText } from '../../../base/cut-text.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { BackupError } from '../errors.ts';
import type { StoreShell, StoreWait } from './store-wait.ts';

// The SDK classifies failures, and signs and sends each attempt. This is its strategy, which says
// for how long. The SDK's own strategies count attempts, and share a quota that a few concurrent
// requests use up within seconds.

const pauseMsMin = 200;
const pauseMsMax = 5000;
/** The longest `Retry-After` that is obeyed. */
const askedPauseMsMax = 30_000;
/** GCS and R2 accept one write a second for each object. */
export const rewriteMs = 1000;
/** `StoreWait` ends a request sooner after a stop, but cannot reach one for credentials. */
const stoppedMsMax = 5000;
const reasonLengthMax = 300;

/** Failures that pass, and that the SDK does not know as such. */
const passingNames: readonly unknown[] = [
  'BadDigest',
  'ConditionalRequestConflict',
  'IncompleteBody',
  'OperationAborted',
  'EADDRNOTAVAIL',
  'ECONNABORTED',
  'EHOSTDOWN',
  'ENETDOWN',
];
const [requestTimeout, tooManyRequests, serverError, notImplemented] = [408, 429, 500, 501];

type Strategy = Extract<S3ClientConfig['retryStrategy'], { recordSuccess: unknown }>;
type Failure = Parameters<Strategy['refreshRetryTokenForRetry']>[1];

/** The history of one request. */
interface Attempts {
  /** When the request is given up. */
  readonly endMs?: number;
  /** The last failure made the SDK correct its clock, or fetch new credentials. */
  readonly wasCorrected?: boolean;
  getRetryCount(): number;
  getRetryDelay(): number;
}

/** The fields that errors of the SDK and of a proxy tunnel may have. */
interface RequestError {
  readonly name?: string;
  readonly statusCode?: number;
  readonly $metadata?: {
    readonly httpStatusCode?: number;
    readonly clockSkewCorrected?: boolean;
    readonly credentialsInvalidated?: boolean;
  };
}

/** Repeats a request whose failure can pass, for as long as a job waits for an absent node. */
export function patientRetries(wait: StoreWait, { clock, signal }: StoreShell): Strategy {
  const attempts = (count: number): Attempts => ({
    getRetryCount: () => count,
    getRetryDelay: () => 0,
  });
  return {
    acquireInitialRetryToken: () => Promise.resolve(attempts(0)),
    recordSuccess: () => undefined,
    async refreshRetryTokenForRetry(before: Attempts, failure: Failure): Promise<Attempts> {
      const nowMs = clock.monotonicMs();
      const leftMsMax = signal?.aborted ? stoppedMsMax : absenceMsMax;
      const endMs = Math.min(before.endMs ?? Number.POSITIVE_INFINITY, nowMs + leftMsMax);
      const count = before.getRetryCount();
      const { $metadata }: RequestError = failure.error ?? {};
      const wasCorrected = Boolean(
        $metadata?.clockSkewCorrected || $metadata?.credentialsInvalidated,
      );
      if (nowMs >= endMs || !canPass(failure) || (wasCorrected && before.wasCorrected))
        throw failure.error;
      wait.failed(reasonOf(failure.error));
      await clock.delay(pauseMsAfter(count, failure, clock.wallMs()));
      return { ...attempts(count + 1), endMs, wasCorrected };
    },
  };
}

function canPass({ error, errorType }: Failure): boolean {
  // It comes from a check between two attempts, whose own requests were repeated already.
  if (error instanceof BackupError) return false;
  if (errorType === 'THROTTLING' || errorType === 'TRANSIENT') return true;
  if (passingNames.includes(error?.name) || passingNames.includes(codeOf(error))) return true;
  const status = statusOf(error);
  if (status === undefined) return codeOf(error) === 'ERR_PROXY_TUNNEL';
  return status >= serverError
    ? status !== notImplemented
    : status === requestTimeout || status === tooManyRequests;
}

function pauseMsAfter(
  count: number,
  { errorType, retryAfterHint }: Failure,
  nowMs: number,
): number {
  const spread = (1 + Math.random()) / 2;
  return Math.max(
    spread * Math.min(pauseMsMax, pauseMsMin * 2 ** count),
    errorType === 'THROTTLING' ? rewriteMs : 0,
    Math.min(askedPauseMsMax, (retryAfterHint?.getTime() ?? nowMs) - nowMs),
  );
}

/** The HTTP status with which the store or a proxy has refused a request. */
export function statusOf(thrown: unknown): number | undefined {
  const { $metadata, statusCode }: RequestError = thrown instanceof Error ? thrown : {};
  return $metadata?.httpStatusCode ?? statusCode;
}

/** Why a request has failed, in one line. */
export function reasonOf(thrown: unknown): string {
  const { name = '', $metadata }: RequestError = thrown instanceof Error ? thrown : {};
  const [line = ''] = messageOf(thrown).split('\n');
  const message = cutText(line, reasonLengthMax);
  const [status = 0, code = ''] = [$metadata?.httpStatusCode, codeOf(thrown)];
  // An answer that is no error document of S3, such as a proxy's page, has only its status.
  if (status >= 300)
    return /^(?:Error|Unknown|\d+)$/.test(name)
      ? `HTTP ${status}`
      : `HTTP ${status} ${name}: ${message}`;
  if (name === 'TimeoutError' && code === '') return 'no answer in time';
  if (/^UNABLE_TO_.*(?:CERT|SIGNATURE)|SELF_SIGNED_CERT/.test(code))
    return `its certificate is not trusted (${code}): set AWS_CA_BUNDLE to the file of its CA`;
  return message.includes(code) ? message : `${code} ${message}`.trim();
}
