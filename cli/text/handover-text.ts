import type { TransferReport } from '../../node/cluster/local-member.ts';
import type { MovedSessions } from '../../node/cluster/moved-sessions.ts';

/** Describes a switchover that has happened, and what became of the sessions. */
export function renderHandOver(report: TransferReport): string {
  const { from, to, durationMs, sessions } = report;
  if (report.isServing === false) return `${from} gave up leadership; ${report.reason}`;
  return [
    `${from} handed over to ${to ?? 'a follower'} in ${Math.round(durationMs)} ms`,
    ...(sessions === undefined ? [] : sessionLines(sessions)),
  ].join('\n');
}

function sessionLines({ moved, ended, moving, uncountedNodes }: MovedSessions): string[] {
  const lines = [
    `sessions: ${moved} moved, ${ended} ended${moving > 0 ? `, ${moving} still moving` : ''}`,
  ];
  if (ended > 0)
    lines.push('The logs of the nodes name each ended session under session-not-moved.');
  for (const node of uncountedNodes)
    lines.push(`The clients of ${node} are not counted, because it does not answer.`);
  return lines;
}
