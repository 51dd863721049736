import type { ProxyClientError } from '../client-error.ts';
import { type AccountSettings, defaultWaitMs } from './account-settings.ts';
import type { CommandWeight } from './command-weight.ts';

/** Why a command was refused, as status and metrics count it. */
export const refusalCauses = ['busy', 'breaker', 'stale'] as const;
export type RefusalCause = (typeof refusalCauses)[number];

export type AdmissionStep =
  | { readonly kind: 'pass' }
  | { readonly kind: 'wait'; readonly cause: 'drill' | 'freshness' | 'slot' }
  | { readonly kind: 'refuse'; readonly reason: RefusalCause; readonly error: ProxyClientError };

/** A command outside a transaction that has not been sent to the server. */
export interface WaitingCommand {
  readonly weight: Exclude<CommandWeight, 'free'>;
  /** All times are on the monotonic clock. */
  readonly arrivedAtMs: number;
  readonly nowMs: number;
  /** The settings of its account, with the session's own `staleMs`. */
  readonly settings: AccountSettings;
  /** The server has everything that was acknowledged before this moment. */
  readonly freshAsOfMs: number;
  /** The circuit breaker lets no further command through now. */
  readonly isBreakerBlocking: boolean;
  /**
   * Takes one of the account's `running` slots, if one is free and no other command has waited
   * longer. It is called after all other checks.
   */
  readonly takeSlot: () => boolean;
}

const pass: AdmissionStep = { kind: 'pass' };

/**
 * Decides whether a command outside a transaction passes, waits, or is refused as not executed.
 * Inside a transaction nothing may wait, because others may be waiting for its locks.
 */
export function admissionStep(command: WaitingCommand): AdmissionStep {
  const { arrivedAtMs, settings } = command;
  const { running, staleMs, waitMs = defaultWaitMs } = settings;
  const needsSlot = command.weight !== 'lookup';
  if (needsSlot && running === 0) return refuse('busy', switchedOffText);
  if (needsSlot && command.isBreakerBlocking) return refuse('breaker', breakerText);

  const delayMs = needsSlot ? (settings.drill?.delayMs ?? 0) : 0;
  const waitedMs = command.nowMs - arrivedAtMs - delayMs;
  if (waitedMs < 0) return { kind: 'wait', cause: 'drill' };
  const mayWait = waitedMs < waitMs;

  // Freshness comes first, so that a command which waits for its replica holds no slot.
  if (staleMs !== undefined && command.freshAsOfMs < arrivedAtMs - staleMs) {
    if (mayWait) return { kind: 'wait', cause: 'freshness' };
    return refuse('stale', staleText(staleMs, waitMs));
  }
  if (!needsSlot || command.takeSlot()) return pass;
  return mayWait ? { kind: 'wait', cause: 'slot' } : refuse('busy', busyText(running, waitMs));
}

const codes = {
  busy: 'PROXY_BUSY',
  breaker: 'PROXY_BREAKER_OPEN',
  stale: 'PROXY_REPLICA_BEHIND',
} as const;

function refuse(reason: RefusalCause, why: string): AdmissionStep {
  const detail = `the statement was not executed, because ${why}`;
  return { kind: 'refuse', reason, error: { code: codes[reason], detail } };
}

const switchedOffText = 'this account is switched off (running: 0)';
const breakerText = 'most recent statements of this account have timed out; try again later';

function busyText(running: number | undefined, waitMs: number): string {
  return `this account has reached its limit (running: ${running}) and no place became free within ${waitMs} ms; try again later`;
}

function staleText(staleMs: number, waitMs: number): string {
  return `this replica did not become fresh enough (staleMs: ${staleMs}) within ${waitMs} ms; try again, or connect again to reach another replica`;
}
