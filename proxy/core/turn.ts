import { assertNever } from '../../base/assert.ts';
import type { Stake } from './ending.ts';
import type { GateView, Hold, SessionMachineOptions, SessionPhase } from './session-types.ts';
import type { ClientStream } from './wire/client-stream.ts';
import { isCheck } from './wire/command-table.ts';
import type { ResponseStream } from './wire/response-stream.ts';

/** The state of a session's current exchange of command and response. */
export interface Turn {
  readonly phase: SessionPhase;
  readonly client: ClientStream;
  readonly response: ResponseStream;
  readonly isLoggedIn: boolean;
  /** Part of the command has not been sent to the server yet. */
  readonly isSending: boolean;
  /** The latest command is a pool's health check. */
  readonly isCheck: boolean;
  /** The latest command may change what is stored. */
  readonly mayWrite: boolean;
}

/** Whether the client's next queued bytes may be processed now. */
export function mayTake(turn: Turn, gate: GateView): boolean {
  switch (turn.phase) {
    case 'answer':
    case 'silent':
    case 'refused':
    case 'gather':
      return true;
    case 'idle':
      return turn.response.inTransaction || !isHeld(turn.client, gate.hold);
    case 'turn':
      return mayTakeInTurn(turn);
    case 'greeting':
    case 'quit':
    case 'inquiry':
    case 'ended':
      return false;
    default:
      return assertNever(turn.phase);
  }
}

function isHeld(client: ClientStream, hold: Hold): boolean {
  switch (hold) {
    case 'nothing':
      return false;
    case 'newcomers':
      return isCheck(client.peek()?.code ?? -1);
    case 'statements':
      return true;
    default:
      return assertNever(hold);
  }
}

function mayTakeInTurn({ client, response, isSending }: Turn): boolean {
  if (isSending) return true;
  if (response.wantsFile) return response.isReleased;
  if (!response.isLogin) return false;
  if (client.isInsidePacket) return true;
  // Login packets continue the sequence. The number 0 starts a command, which waits for the login.
  const next = client.peek();
  return next !== null && next.sequence !== 0;
}

/**
 * Returns the state of the client's latest command if the session ended now. A pool's health check
 * counts as no command. `sequence` is the number of the packet that an error would answer; it is
 * absent if that is the latest packet.
 */
export function commandAtStake(turn: Turn): {
  readonly command: Stake['command'];
  readonly sequence?: number;
} {
  const { client, phase } = turn;
  if (!turn.isLoggedIn || (phase === 'turn' && turn.isCheck)) return { command: 'none' };
  if (phase === 'turn') return { command: turn.isSending ? 'not-started' : 'started' };
  if (client.isInsidePacket) return { command: 'not-started' };
  const waiting = client.peek();
  // An unsolicited packet has the sequence number 0.
  if (waiting === null) return { command: 'none', sequence: -1 };
  const { code, sequence } = waiting;
  return { command: isCheck(code) ? 'none' : 'not-started', sequence };
}

/** The whole command has been sent, and its whole response has left. */
export function isTurnOver({ isSending, phase, response }: Turn): boolean {
  return phase === 'turn' && !isSending && response.isReleased && response.isAnswered;
}

/** It is outside a transaction, and idle or waiting with a command that can be sent elsewhere. */
export function isAtMovablePoint({ client, isLoggedIn, phase, response }: Turn): boolean {
  if (!isLoggedIn || response.inTransaction) return false;
  const isWaiting = phase === 'turn' && !response.isLogin && !response.isReleased;
  return phase === 'idle' || (isWaiting && client.hasCommand);
}

/** The response may rest on a commit that the log lacks, which no round would show. */
export function isInDoubt(options: SessionMachineOptions): boolean {
  return options.commits?.()?.isPending === true || options.isExpired?.() === true;
}
