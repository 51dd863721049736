import { spanText } from '../../../base/span-text.ts';
import { ageOf } from '../../../base/wall-time.ts';
import { unverifiedText } from '../../../mysql-bridge/consistency/verify/verified-state.ts';
import type { NodeStatus, PendingStop } from './node-status.ts';

/** Something recent that an operator should know, although the cluster repairs it by itself. */
export interface NodeNotice {
  readonly node: string;
  /** It does not name the node. */
  readonly text: string;
}

const noticeMsMax = 3_600_000;

/**
 * Reports a crash of the node's MySQL for an hour. The restart takes only seconds, so whoever looks
 * afterwards would otherwise find a healthy cluster and no explanation. Pure.
 */
export function crashNotice({ node, mysql, clockMs }: NodeStatus, nowMs: number): NodeNotice[] {
  if (mysql.lastCrash === undefined) return [];
  const { at, reason, count } = mysql.lastCrash;
  const agoMs = ageOf(at, clockMs ?? nowMs);
  if (agoMs === null || agoMs > noticeMsMax) return [];
  const often = count === 1 ? '' : ` (${count} times since the node started)`;
  const outcome = mysql.health === 'ok' ? ', and was restarted' : '';
  return [{ node, text: `its MySQL failed ${spanText(agoMs)} ago${often}${outcome}: ${reason}` }];
}

export function unverifiedNotice({ node, verification }: NodeStatus): NodeNotice[] {
  const text = verification && unverifiedText(verification);
  return text ? [{ node, text: `not verified yet: ${text}` }] : [];
}

export function pendingStopText({ reason, secondsLeft }: PendingStop): string {
  return `the stop waits for a successor, for at most ${spanText(1000 * secondsLeft)} more, and writes continue meanwhile. ${reason}`;
}

export function pendingStopNotice({ node, pendingStop }: NodeStatus): NodeNotice[] {
  return pendingStop === undefined ? [] : [{ node, text: pendingStopText(pendingStop) }];
}
