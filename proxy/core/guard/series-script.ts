import { concatBytes } from '../../../base/bytes.ts';
import { ServerStatus } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { Script } from '../own-statements.ts';
import { answerOf, statusOffset } from './script-steps.ts';
import type { Statement } from './statement.ts';

// A command such as `CREATE USER …; GRANT RELOAD …; FLUSH PRIVILEGES` is run statement by
// statement, so that each can have its script.

const sequenceOffset = 3;

/** Whether the statement sets up accounts or databases, and is answered with one packet. */
export function fitsSeries(statement: Statement): boolean {
  const begin = `${statement.word(0)} ${statement.word(1)} `;
  return (
    /^(?:flush|grant|revoke|use|set (?:password|default)|(?:create|alter|drop|rename) (?:user|role|database|schema)) /.test(
      begin,
    ) && statement.find(0, 'random') === statement.tokens.length
  );
}

/** Answers as MySQL does: one packet for each statement, up to the first error. */
export function* seriesScript(scripts: readonly Script[]): Script {
  // A client that has not allowed several statements in one command must get the syntax error.
  if ((yield 'DO 0; DO 0').error !== null) return null;
  const packets: Uint8Array[] = [];
  for (const script of scripts) {
    const answer = yield* answerOf(script);
    const packet = new Uint8Array(answer.bytes);
    packets.push(packet);
    packet[sequenceOffset] = packets.length;
    if (answer.error !== null || packets.length === scripts.length)
      return { ...answer, bytes: concatBytes(packets) };
    const at = statusOffset(packet);
    packet[at] = (packet[at] ?? 0) | ServerStatus.moreResultsExist;
  }
  return null;
}
