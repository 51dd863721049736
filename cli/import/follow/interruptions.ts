import { ImportError } from '../errors.ts';
import { recordSchema } from '../import-record.ts';

// The ways in which an attempt to follow ends. Whatever it has not committed is rolled back.

export const startOverHint: string = `To start over with a new copy instead, first run DELETE FROM ${recordSchema}.followed in the cluster`;

/** A connection is lost, or its server cannot work at the moment. Another attempt follows. */
export class ConnectionLost extends Error {
  readonly side: 'source' | 'cluster';

  constructor(side: 'source' | 'cluster', message: string) {
    super(message);
    this.side = side;
  }
}

/** The current batch must be applied in another form, which the next attempt knows. */
export class OtherFormNeeded extends Error {}

/** A transaction cannot be applied. */
export class FollowStop extends Error {
  readonly remedy: string;
  /** False if the cluster can get the effect of the transaction only from a new copy. */
  readonly isResumable: boolean;

  constructor(reason: string, remedy: string, next: 'resume' | 'copy') {
    super(reason);
    this.remedy = remedy;
    this.isResumable = next === 'resume';
  }

  /** The error for the user. `where` is the position of the transaction. */
  at(where: string): ImportError {
    const next = this.isResumable
      ? `it resumes here. ${startOverHint}`
      : 'it starts over with a new copy';
    const message = `following stopped at ${where}: ${this.message}. ${this.remedy}. Then run the same command again: ${next}`;
    return new ImportError('IMPORT_INCOMPLETE', message, this);
  }
}
