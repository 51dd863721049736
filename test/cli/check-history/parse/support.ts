import type { History } from '../../../../cli/check-history/history.ts';
import type { ParseLimits } from '../../../../cli/check-history/parse/limits.ts';
import { parseLimits } from '../../../../cli/check-history/parse/limits.ts';
import {
  type HistoryFormat,
  readHistory,
} from '../../../../cli/check-history/parse/read-history.ts';

/** Parses a history from a text that arrives in chunks of a given length. */
export function parse(
  text: string,
  options: {
    readonly format?: HistoryFormat;
    readonly pieceLength?: number;
    readonly limits?: Partial<ParseLimits>;
  } = {},
): History {
  const length = options.pieceLength ?? text.length + 1;
  let at = 0;
  const source = (): string | null => {
    if (at >= text.length) return null;
    at += length;
    return text.slice(at - length, at);
  };
  const limits = { ...parseLimits, ...options.limits };
  return readHistory(source, { format: options.format ?? null, limits });
}
