import type { Message } from '../core/messages.ts';

const answers: ReadonlySet<Message['kind']> = new Set([
  'pre-vote-response',
  'vote-response',
  'append-response',
  'read-index-response',
]);

/**
 * Keeps answers off one connection until it has carried an introduction. An answer names no disk,
 * so it counts for the disk that its node introduced last, which may have been replaced since the
 * previous connection (HAZARDS H27). The sender drops such an answer, and the receiver checks that.
 */
export class IntroductionGate {
  #isOpen = false;

  /** Call this for each message of the connection, in order. */
  admits({ kind }: Message): boolean {
    this.#isOpen ||= kind === 'introduction';
    return this.#isOpen || !answers.has(kind);
  }
}
