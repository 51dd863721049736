import { PassThrough } from 'node:stream';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type {
  CheckProgress,
  CheckReport,
} from '../../mysql-bridge/consistency/compare/check-report.ts';
import type {
  CompareReply,
  CompareRequest,
} from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { parseWantedName, type WantedName } from '../../mysql-bridge/formats/sql/table-names.ts';
import { badRequest, type Handler } from './route.ts';

interface Watched {
  readonly signal: AbortSignal;
  readonly onProgress: (progress: CheckProgress) => void;
}

/** What this node provides for consistency checks. */
export interface CheckHost {
  /** Compares all nodes. Rejects with the signal's reason. */
  check(request: Watched & { readonly wanted: readonly WantedName[] }): Promise<CheckReport>;
  /** Compares all nodes with the primary, and reseeds those that differ from it. */
  keep(request: Watched & { readonly primary: string }): Promise<CheckReport>;
  /** Runs one step of a comparison that another node leads. */
  compare(request: CompareRequest): Promise<CompareReply>;
}

/** One line of what `POST /check` answers with, as JSON; the last one has a report or a fault. */
export type CheckLine =
  | { readonly progress: CheckProgress }
  | { readonly report: CheckReport }
  | { readonly fault: string };

/** The lines of an answer. Its HTTP status is sent before the outcome is known. */
export class CheckStream extends PassThrough {
  hasFault = false;
}

const tablesMax = 1000;
const repeatMs = 1000;

/** `POST /check`: compares all nodes, and streams progress and the report as JSON lines. */
export function checkRoute(host: CheckHost, logger: Logger): Handler {
  return (request, reply) => {
    const wanted = wantedOf(request.body);
    if (wanted === null) {
      const message = `the body is {"tables": […]}, at most ${tablesMax} of "schema" or "schema.table"; none means all`;
      return badRequest(reply, message);
    }
    const lines = checkLines((watched) => host.check({ ...watched, wanted }), logger);
    return reply.type('application/x-ndjson').send(lines);
  };
}

/**
 * `POST /repair`: keeps the data of the primary, which must be named. The response is that of `POST
 * /check`.
 */
export function repairRoute(host: CheckHost, logger: Logger): Handler {
  return ({ body }, reply) => {
    const primary = typeof body === 'object' && body !== null && 'keep' in body ? body.keep : null;
    if (typeof primary !== 'string') return badRequest(reply, 'the body is {"keep": "NODE"}');
    const lines = checkLines((watched) => host.keep({ ...watched, primary }), logger);
    return reply.type('application/x-ndjson').send(lines);
  };
}

/** `POST /compare`: one step of a comparison that another node leads. */
export function compareRoute(host: CheckHost): Handler {
  return (request, reply) =>
    isCompareRequest(request.body)
      ? host.compare(request.body)
      : badRequest(reply, 'the body is {"name", "session", "with"}');
}

/** A client that leaves ends the comparison. */
function checkLines(run: (watched: Watched) => Promise<CheckReport>, logger: Logger): CheckStream {
  const lines = new CheckStream();
  const stop = new AbortController();
  let progress: CheckProgress = { share: 0, doing: '' };
  const write = (line: CheckLine): void => {
    if (lines.writable) lines.write(`${JSON.stringify(line)}\n`);
  };
  // Progress is repeated even if unchanged, so that each side notices when the other is gone.
  const timer = setInterval(() => write({ progress }), repeatMs);
  lines.once('close', () => stop.abort(new Error('nobody waits for the comparison any more')));
  run({
    signal: stop.signal,
    onProgress: (reported) => {
      progress = reported;
    },
  })
    .then(
      (report) => write({ report }),
      (thrown) => {
        if (!stop.signal.aborted) logger.error('check-failed', { reason: messageOf(thrown) });
        lines.hasFault = true;
        write({ fault: messageOf(thrown) });
      },
    )
    .finally(() => {
      clearInterval(timer);
      lines.end();
    });
  return lines;
}

function wantedOf(body: unknown): readonly WantedName[] | null {
  if (typeof body !== 'object' || body === null || !('tables' in body)) return null;
  const { tables } = body;
  if (!Array.isArray(tables) || tables.length > tablesMax) return null;
  const names = tables.map((name) => (typeof name === 'string' ? parseWantedName(name) : null));
  return names.some((name) => name === null) ? null : names.filter((name) => name !== null);
}

/** Only the outline is validated, because the sender is an authenticated node. */
export function isCompareRequest(body: unknown): body is CompareRequest {
  if (typeof body !== 'object' || body === null) return false;
  const { name, session, with: details } = body as Partial<Record<string, unknown>>;
  return (
    typeof name === 'string' &&
    typeof session === 'string' &&
    typeof details === 'object' &&
    details !== null
  );
}
