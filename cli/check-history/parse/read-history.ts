import type { History, HistoryValue } from '../history.ts';
import { CharReader, type TextSource } from './char-reader.ts';
import { EdnReader } from './edn-reader.ts';
import { eventFrom } from './event.ts';
import type { EventSource } from './event-source.ts';
import { JsonReader } from './json-reader.ts';
import { type ParseLimits, parseLimits } from './limits.ts';
import { Pairing } from './pairing.ts';

export const historyFormats = ['edn', 'json', 'jsonl'] as const;
export type HistoryFormat = (typeof historyFormats)[number];

/** Enough text to find the start of the first event after leading whitespace. */
const guessCharacters = 1024;

export interface ReadOptions {
  /** If null, it is guessed from the start of the text, or else from the file name. */
  readonly format?: HistoryFormat | null;
  readonly name?: string;
  readonly limits?: ParseLimits;
}

/** Parses a history. Besides the operations, it holds one chunk and one event at a time. */
export function readHistory(source: TextSource, options: ReadOptions = {}): History {
  const limits = options.limits ?? parseLimits;
  const chars = new CharReader(source);
  const format =
    options.format ?? guessFormat(chars.lookAhead(guessCharacters), options.name ?? '');
  const events = eventSource(chars, limits, format);
  const pairing = new Pairing(limits);
  for (let event = events.next(); event !== null; event = events.next()) {
    pairing.add(eventFrom(event));
  }
  return pairing.history();
}

/** Parses one EDN value, such as that of a command-line option. */
export function readValue(text: string): HistoryValue {
  const chunks = [text];
  return new EdnReader(new CharReader(() => chunks.pop() ?? null), parseLimits).readOnly();
}

/**
 * JSON is known by its quoted keys, an array from lines by its bracket, EDN by its keywords,
 * comments and tags.
 */
export function guessFormat(beginning: string, name: string = ''): HistoryFormat {
  const text = beginning.trimStart();
  if (/^\[\s*\{\s*"/.test(text)) return 'json';
  if (/^\{\s*"/.test(text)) return 'jsonl';
  if (/^(?:[;#(]|[[\s,]*\{?[\s,]*:)/.test(text)) return 'edn';
  if (/\.json$/i.test(name)) return 'json';
  return /\.(?:jsonl|ndjson)$/i.test(name) ? 'jsonl' : 'edn';
}

function eventSource(chars: CharReader, limits: ParseLimits, format: HistoryFormat): EventSource {
  if (format === 'edn') return new EdnReader(chars, limits);
  return new JsonReader(chars, limits, format === 'json' ? 'array' : 'lines');
}
