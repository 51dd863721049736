import { type SqlDialect, usualDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { DialectDoubts } from './other-readings.ts';
import { assignedNames, type ReadingChange, readingChanges } from './setting-rules.ts';
import type { Statement } from './statement.ts';

/** The state of a session that decides how its SQL is read. */
export interface SessionReading extends SqlDialect, DialectDoubts {
  /** The default schema in lower case; empty when there is none. */
  readonly schema: string;
  /** The name of `character_set_client`. */
  readonly clientSet: string;
}

const trackingVariables = /^session_track_(?:system_variables|schema)$/;
const noDoubts = { isModeUnknown: false, isSetUnknown: false } as const;

/** Follows how a session's SQL is read: by the server's reports, and in a command by its text. */
export class SessionDialect {
  /** The state that the server has reported, or that follows from commands which succeeded. */
  known: SessionReading = { ...usualDialect, ...noDoubts, schema: '', clientSet: 'utf8mb4' };
  /** The state that results if the statements read so far in the current command succeed. */
  expected: SessionReading = this.known;
  /** The session may have turned the server's reports off. */
  mayBeUntracked = false;

  expect(change: Partial<SessionReading>): void {
    this.expected = { ...this.expected, ...change };
  }

  learn(change: Partial<SessionReading>): void {
    const isSame = this.expected === this.known;
    this.known = { ...this.known, ...change };
    this.expected = isSame ? this.known : { ...this.expected, ...change };
  }

  /** Takes a statement that has passed. Returns what it changes. */
  take(statement: Statement): ReadingChange {
    const verb = statement.word(0);
    if (verb !== 'set' && verb !== 'execute') return {};
    this.mayBeUntracked ||= assignedNames(statement).some((name) => trackingVariables.test(name));
    // A prepared statement can be any SET. A procedure restores both settings when it ends.
    const change =
      verb === 'set' ? readingChanges(statement) : { isModeUnknown: true, isSetUnknown: true };
    if (Object.keys(change).length > 0) this.expect(change);
    return change;
  }

  /** `isWithoutEffect`: the command has failed, or was only prepared. */
  answered(isWithoutEffect: boolean, { isSeries }: { readonly isSeries: boolean }): void {
    const { expected, known } = this;
    if (expected === known) return;
    if (!this.mayBeUntracked) this.known = isWithoutEffect ? known : { ...expected, ...noDoubts };
    else if (!isWithoutEffect) this.known = expected;
    // One statement may have taken effect before a later one failed, and a prepared one can run.
    else this.known = { ...(isSeries ? expected : known), ...doubtsBetween(known, expected) };
    this.expected = this.known;
  }
}

function doubtsBetween(one: SessionReading, other: SessionReading): DialectDoubts {
  const isOtherMode =
    one.hasEscapes !== other.hasEscapes || one.hasAnsiQuotes !== other.hasAnsiQuotes;
  const isOtherSet = one.characterSet !== other.characterSet;
  return {
    isModeUnknown: isOtherMode || one.isModeUnknown === true || other.isModeUnknown === true,
    isSetUnknown: isOtherSet || one.isSetUnknown === true || other.isSetUnknown === true,
  };
}
