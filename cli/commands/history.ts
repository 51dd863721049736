import { type Command, InvalidArgumentError } from 'commander';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { timelineEventsMax } from '../../node/cluster/timeline/timeline.ts';
import type { ClusterTimeline, TimelineEvent } from '../../node/cluster/timeline/timeline-event.ts';
import { type AdminAddress, AdminUnreachableError } from '../client/admin-client.ts';
import { eventLine, historyHeader } from '../history/history-text.ts';
import { requestHistory } from '../history/request-history.ts';
import { isOutputOpen, outputColumns, standardError } from '../shell/standard-streams.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import type { Terminal } from '../text/terminal.ts';
import { parseTime } from '../text/time-text.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import { wholeNumber } from './options/numbers.ts';

interface HistoryArguments extends AskingArguments {
  readonly since?: number;
  readonly last?: number;
  readonly follow: boolean;
  readonly json: boolean;
}

interface Shell {
  readonly terminal: Terminal;
  readonly clock: Clock;
}

const defaultLast = 50;
const pollMs = 1000;

export function addHistory(program: Command, shell: Shell): void {
  const { clock } = shell;
  const time = (text: string): number => {
    try {
      return parseTime(text, clock.wallMs());
    } catch (thrown) {
      throw new InvalidArgumentError(messageOf(thrown));
    }
  };
  withAdminOptions(program.command('history'))
    .option('--since <time>', "show the events from this time on, such as '2 hours ago'", time)
    .option(
      '--last <number>',
      `show this many events (default: ${defaultLast}, or all with --since)`,
      wholeNumber,
    )
    .option('--follow', 'keep printing new events until Ctrl-C', false)
    .option('--json', 'print one JSON object for each event', false)
    .action((options: HistoryArguments) =>
      untilStopped(clock, (signal) =>
        runHistory(askedAddress(options), options, { ...shell, signal }),
      ),
    );
}

async function runHistory(
  admin: AdminAddress,
  options: HistoryArguments,
  { terminal, clock, signal }: Shell & { readonly signal: AbortSignal },
): Promise<void> {
  const { since = 0, json, follow } = options;
  const display = { colours: terminal.hasColours, columns: outputColumns() };
  const print = (event: TimelineEvent): void =>
    terminal.line(json ? JSON.stringify(event) : eventLine(event, display));
  const first = await requestHistory(admin);
  const events = first.events.filter(({ at }) => Date.parse(at) >= since);
  const last = options.last ?? (options.since === undefined ? defaultLast : events.length);
  if (!json) terminal.line(historyHeader(clock.wallMs(), display));
  for (const event of events.slice(Math.max(0, events.length - last))) print(event);
  for (const { id, reason } of first.missing)
    remark(`the newest events of ${id} may be missing: ${reason}`);
  if (follow) await followHistory(admin, first, { print, clock, signal });
}

/** Waits for a node that restarts. It then sends all events again, which are not printed twice. */
async function followHistory(
  admin: AdminAddress,
  first: ClusterTimeline,
  options: {
    readonly print: (event: TimelineEvent) => void;
    readonly clock: Clock;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const { print, clock, signal } = options;
  let seen = first.events.map(({ id }) => id);
  let { cursor } = first;
  let isAnswering = true;
  while (!signal.aborted && isOutputOpen()) {
    try {
      const next = await requestHistory(admin, cursor);
      const fresh = next.events.filter(({ id }) => !seen.includes(id));
      for (const event of fresh) print(event);
      seen = [...seen, ...fresh.map(({ id }) => id)].slice(-2 * timelineEventsMax);
      cursor = next.cursor;
      isAnswering = true;
    } catch (thrown) {
      if (!(thrown instanceof AdminUnreachableError)) throw thrown;
      if (isAnswering) remark(`${first.askedNode} does not answer; waiting for it`);
      isAnswering = false;
    }
    await clock.delay(pollMs, { signal }).catch(() => undefined);
  }
}

/** Standard output has only the events. */
function remark(text: string): void {
  standardError.line(`binraft: ${text}`);
}
