import { ChangesError, type ChangesErrorCode } from './errors.ts';

export interface MissingChange {
  readonly code: ChangesErrorCode;
  readonly problem: string;
  /** What to do instead of accepting it. */
  readonly advice: string;
}

/** Decides what happens where a stream cannot be complete, and collects its warnings. */
export class MissingChanges {
  readonly #keepsGoing: boolean;
  readonly #warnings: string[] = [];

  /** `keepsGoing`: the consumer has accepted that changes can be missing. */
  constructor(keepsGoing: boolean) {
    this.#keepsGoing = keepsGoing;
  }

  /** Throws a ChangesError, unless the consumer has accepted that. */
  report({ code, problem, advice }: MissingChange): void {
    const accept = 'or accept that changes are missing with --keep-going (keep_going in gRPC)';
    if (!this.#keepsGoing) throw new ChangesError(code, `${problem}. ${advice}, ${accept}`);
    this.warn(problem);
  }

  /** For something that leaves the stream complete. */
  warn(warning: string): void {
    this.#warnings.push(warning);
  }

  takeWarnings(): readonly string[] {
    return this.#warnings.splice(0);
  }
}
