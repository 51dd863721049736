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
    // A node survives a failed precondition, but its decision to delete was a bug.
    const failed = texts.find((text) => text.includes('PRECONDITION_FAILED'));
    if (failed !== undefined) process.simulation.violated('G11', `${process.name}: ${failed}`);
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
