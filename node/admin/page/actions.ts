import type { DrainReport } from '../../cluster/drain.ts';
import type { TransferReport } from '../../cluster/local-member.ts';
import { ask, type PageLogin, type PageReply } from './api.ts';
import { sentence } from './format.ts';
import type { Tone } from './parts.ts';

/** A change that an administrator can make from the page, after confirming it. */
export interface PageAction {
  /** The text of its buttons. */
  readonly label: string;
  readonly question: string;
  readonly effect: string;
  /** The command that does the same. */
  readonly command: string;
  /** Sends the request once. Never rejects. */
  run(login: PageLogin): Promise<ActionResult>;
}

export interface ActionResult {
  readonly tone: Tone;
  readonly text: string;
}

export function transferAction(target: string): PageAction {
  return {
    label: 'Make primary',
    question: `Switch over to ${target}?`,
    effect: `Writes pause for a moment while ${target} becomes the primary. No acknowledged write is lost.`,
    command: `binraft transfer ${target}`,
    run: async (login) =>
      resultOf(await ask<TransferReport>('transfer', login, { target }), transferResult),
  };
}

export function drainAction(node: string): PageAction {
  return {
    label: 'Drain',
    question: `Drain ${node}?`,
    effect: `${node} hands over if it is the primary, and ends its client sessions between their transactions. It keeps voting and replicating.`,
    command: `binraft drain ${node}`,
    run: async (login) =>
      resultOf(await ask<DrainReport>('drain', login, { node }), (report) =>
        drainResult(node, report),
      ),
  };
}

export function undrainAction(node: string): PageAction {
  return {
    label: 'Undrain',
    question: `Put ${node} back into service?`,
    effect: `${node} accepts client sessions again, and may become the primary.`,
    command: `binraft undrain ${node}`,
    run: async (login) =>
      resultOf(await ask<DrainReport>('undrain', login, { node }), (report) =>
        drainResult(node, report),
      ),
  };
}

function drainResult(node: string, { outcome, reason }: DrainReport): ActionResult {
  if (outcome === 'unknown') return unknownResult(reason);
  if (outcome === 'refused') return { tone: 'error', text: `Nothing was changed: ${reason}.` };
  if (outcome === 'incomplete')
    return { tone: 'warn', text: `The drain of ${node} is not complete: ${reason}.` };
  return {
    tone: 'good',
    text: `${node} is ${outcome === 'drained' ? 'drained' : 'back in service'}.`,
  };
}

function transferResult({ outcome, from, to, reason, ...report }: TransferReport): ActionResult {
  if (outcome === 'unknown') return unknownResult(reason);
  if (outcome === 'refused')
    return { tone: 'error', text: `${from} refused the switchover: ${reason}.` };
  if (outcome !== 'handed-over')
    return {
      tone: 'error',
      text: `${from} still leads. The switchover was ${outcome}: ${reason}.`,
    };
  if (report.isServing === false)
    return { tone: 'warn', text: `${from} gave up leadership; ${reason}.` };
  return {
    tone: 'good',
    text: `${from} handed over to ${to} in ${Math.round(report.durationMs)} ms.`,
  };
}

function resultOf<Report>(
  reply: PageReply<Report>,
  describe: (report: Report) => ActionResult,
): ActionResult {
  if (reply.kind === 'answered') return describe(reply.answer);
  if (reply.kind === 'failed') return unknownResult(reply.reason);
  return { tone: 'error', text: `Nothing was changed. ${sentence(reply.reason)}` };
}

function unknownResult(reason: string): ActionResult {
  const text = `The outcome is unknown: ${reason}. Look at the nodes before you try again.`;
  return { tone: 'warn', text };
}
