import { keyChangeOf } from '../../../mysql-bridge/formats/sql/key-change.ts';
import { createsRoutine } from '../../../mysql-bridge/formats/sql/routine-creator.ts';
import { type DefinedProcedure, isIndirect } from './indirect-plans.ts';
import { mayLoseOptions } from './logging-script.ts';
import type { CommandPart } from './sent-statement.ts';
import { setsUpAccounts } from './series-script.ts';
import type { Statement } from './statement.ts';
import type { PlacedStatement } from './text-edits.ts';

/** Whether a command is sent in pieces for the sake of this statement. */
export function needsOwnTurn(statement: Statement): boolean {
  return keyChangeOf(statement) !== null || mayLoseOptions(statement);
}

/** Collects the statements of a whole command that may get a script, while the guard reads it. */
export class CommandParts {
  readonly statements: CommandPart[] = [];
  readonly procedures: DefinedProcedure[] = [];
  /** A script cannot pass a file from the client to the server. */
  hasLoad = false;
  #start = 0;
  #routine: PlacedStatement | null = null;
  #procedure: DefinedProcedure | null = null;

  /** A statement that is not in a stored program has ended, at a semicolon if `end` is given. */
  endStatement(placed: PlacedStatement | null, end: number | undefined): void {
    const start = this.#start;
    this.#start = (end ?? 0) + 1;
    if (this.#routine !== null) this.statements.push({ ...this.#routine, start, end });
    this.#routine = null;
    this.#procedure = null;
    if (placed === null) return;
    const { statement } = placed;
    this.hasLoad ||= statement.word(0) === 'load';
    if (setsUpAccounts(statement) || isIndirect(statement) || needsOwnTurn(statement))
      this.statements.push({ ...placed, start, end });
  }

  beginProgram(head: PlacedStatement): void {
    if (createsRoutine(head.statement)) this.#routine = head;
    if (head.statement.kind !== 'procedure') return;
    this.#procedure = { head, numberings: [] };
    this.procedures.push(this.#procedure);
  }

  takeProgramPart(placed: PlacedStatement): void {
    if (keyChangeOf(placed.statement)?.numbersRows) this.#procedure?.numberings.push(placed);
  }
}
