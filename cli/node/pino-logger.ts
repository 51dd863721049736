import { type Logger as Pino, pino } from 'pino';
import type { LogFields, Logger } from '../../base/logger.ts';
import type { QueuedOutput } from '../../base/queued-output.ts';
import { visibleText } from '../../base/visible-text.ts';
import { withoutValues } from '../../node/cluster/status/private-values.ts';

/**
 * JSON lines on standard output, one per event; times are ISO 8601 so that a person can read them.
 */
export function createLogger(
  level: string,
  fields: LogFields,
  output: Pick<QueuedOutput, 'write' | 'onDropped'>,
): Logger {
  const options = {
    level,
    base: fields,
    messageKey: 'event',
    timestamp: pino.stdTimeFunctions.isoTime,
    hooks: { streamWrite: (line: string) => visibleText(wellFormedJson(line)) },
    formatters: { level: (label: string) => ({ level: label }), log: withoutValues },
  };
  const logger = wrap(pino(options, output));
  output.onDropped = (lines) => logger.error('log-lines-dropped', { lines });
  return logger;
}

/**
 * Replaces halves of surrogate pairs, at which strict readers stop. `JSON.stringify` escapes those,
 * and never a whole pair. An escaped backslash is matched so that it cannot begin an escape.
 */
function wellFormedJson(json: string): string {
  return json
    .toWellFormed()
    .replaceAll(/\\\\|\\ud[89a-f][\da-f]{2}/g, (found) => (found === '\\\\' ? found : '\ufffd'));
}

function wrap(logger: Pino): Logger {
  return {
    debug: (event, fields) => logger.debug(fields ?? {}, event),
    info: (event, fields) => logger.info(fields ?? {}, event),
    warn: (event, fields) => logger.warn(fields ?? {}, event),
    error: (event, fields) => logger.error(fields ?? {}, event),
    child: (fields) => wrap(logger.child(fields)),
  };
}
