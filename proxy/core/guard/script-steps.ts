import type { OwnAnswer } from '../own-statements.ts';

// Parts that several scripts share.

export type ScriptSteps<Result> = Generator<string | null, Result, OwnAnswer>;

/** KILL QUERY, `lock_wait_timeout`, a deadlock: the client's statement would have met them too. */
const interruptions: readonly number[] = [1317, 1205, 1213];

export function isInterrupted({ error }: OwnAnswer): boolean {
  return error !== null && interruptions.includes(error);
}

/**
 * Runs a statement, or the client's command for null, without the SQL mode ANSI, under which MySQL
 * prints no table options. The modes that ANSI implies stay set.
 */
export function* withoutAnsiMode(sql: string | null): ScriptSteps<OwnAnswer> {
  const modes = (yield 'SELECT @@sql_mode LIMIT 1').rows[0]?.[0]?.split(',') ?? [];
  const isAnsi = modes.includes('ANSI');
  if (isAnsi) yield `SET sql_mode = '${modes.filter((mode) => mode !== 'ANSI').join()}'`;
  const answer = yield sql;
  if (isAnsi) yield `SET sql_mode = '${modes.join()}'`;
  return answer;
}
