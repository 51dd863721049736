import type { ClientErrorCode } from '../client-error.ts';

/** The reason why a statement is refused, and what to do instead. */
export interface Refusal {
  readonly code: ClientErrorCode;
  /** Null selects the default text of the code. */
  readonly text: string | null;
  /**
   * While a dump is loaded, the statement is skipped with a warning, because it concerns system
   * data that the user does not mean to import.
   */
  readonly isSkippedInDumps: boolean;
}

export function refuse(
  code: ClientErrorCode,
  words: { readonly what: string; readonly reason: string; readonly instead: string },
): Refusal {
  const text = `${words.what} is refused: ${words.reason}; ${words.instead}`;
  return { code, text, isSkippedInDumps: false };
}
