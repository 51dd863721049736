import { messageOf } from '../../../base/errors.ts';
import type { LogFields, Logger } from '../../../base/logger.ts';
import type { SimProcess } from './sim-process.ts';

/**
 * Writes a node's log to the trace. `isImportant` selects the level. Dead processes log nothing.
 */
export function simLogger(
  process: SimProcess,
  isImportant: (event: string) => boolean,
  common: LogFields = {},
): Logger {
  const write = (event: string, fields: LogFields = {}): void => {
    if (process.isDead) return;
    const texts = Object.entries({ ...common, ...fields }).map(
      ([name, value]) => `${name}=${shown(value)}`,
    );
    const level = isImportant(event) ? 'important' : 'event';
    process.simulation.log(process.name, [event, ...texts].join(' '), level);
  };
  return {
    debug: () => undefined,
    info: write,
    warn: write,
    error: write,
    child: (fields) => simLogger(process, isImportant, { ...common, ...fields }),
  };
}

function shown(value: unknown): string {
  if (value instanceof Error) return messageOf(value);
  return typeof value === 'object' && value !== null ? JSON.stringify(value) : String(value);
}
