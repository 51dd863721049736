import { cutText } from '../../../base/cut-text.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { sqlStateOf } from '../../scratch/sql-target.ts';

/** The operation certainly had no effect, for example because COMMIT was never sent. */
export class DefiniteFailure extends Error {
  override readonly name = 'DefiniteFailure';
}

/** The outcome is unknown, because the client itself disconnected. */
export class Abandoned extends Error {
  override readonly name = 'Abandoned';
}

export interface Ending {
  readonly type: 'fail' | 'info';
  /** The error's text, for readers of the history. */
  readonly error: string;
}

const errorCharactersMax = 160;
const resolutionUnknown = '08007';

/** Classifies an error: `fail` if the operation had no effect, and `info` if that is unknown. */
export function endingOf(thrown: unknown): Ending {
  const isDefinite = thrown instanceof DefiniteFailure || definiteFailure(thrown);
  const code = codeOf(thrown);
  const message = messageOf(thrown);
  const text = code === undefined || message.includes(code) ? message : `${code}: ${message}`;
  return { type: isDefinite ? 'fail' : 'info', error: cutText(text, errorCharactersMax) };
}

/**
 * An error from the server or the proxy is definite, unless its SQLSTATE says otherwise. After a
 * lost connection or a timeout, the outcome is unknown.
 */
export function definiteFailure(thrown: unknown): boolean {
  const state = sqlStateOf(thrown);
  return state !== null && state !== resolutionUnknown;
}
