import { judgeApplierError, room } from './applier-errors.ts';
import type { Standstill } from './applier-policy.ts';

/** Of a statement: enough to know it by. */
const statementCharactersMax = 160;
const errorCharactersMax = 400;

/**
 * What a server cannot apply, why, and what ends it, for `status` and the log. `waitsFor`: what
 * stands against building it anew.
 */
export function standstillText(standstill: Standstill, waitsFor: string | null): string {
  const { gtid, number, error, statement } = standstill;
  const what = statement === '' ? gtid : `${gtid}, ${shortened(statement, statementCharactersMax)}`;
  const why = `error ${number}, ${shortened(error, errorCharactersMax)}`;
  return `cannot apply ${what}: ${why}. ${remedyText(standstill, waitsFor)}`;
}

const keeps = 'Its data is kept and can be read';

function remedyText(standstill: Standstill, waitsFor: string | null): string {
  const judgement = judgeApplierError(standstill);
  switch (judgement.kind) {
    case 'passing':
      return judgement.lacks === room
        ? `The disk is full: free some room, and it goes on by itself`
        : `It waits for ${judgement.lacks}, and goes on by itself`;
    case 'relay-log':
      return 'Its relay log is damaged: it is restarted, and receives anew';
    case 'server':
      return `${keeps}. The primary has a plug-in, component or setting that this server lacks: give it the same, and it goes on within a minute`;
    case 'data':
      if (standstill.isReplayed) {
        return `${keeps}. It was built anew from the log and stopped here again: copy the data of a node that has this transaction, as docs/operating/replication-stopped.md says`;
      }
      return waitsFor === null
        ? 'It tries again, and is built anew from the log if that does not help'
        : `${keeps}. It is to be built anew from the log, and waits: ${waitsFor}`;
  }
}

/** On one line. */
function shortened(text: string, charactersMax: number): string {
  const line = text.replaceAll(/\s+/g, ' ').trim();
  return line.length <= charactersMax ? line : `${line.slice(0, charactersMax - 1)}…`;
}
