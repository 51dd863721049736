import { isAscii } from 'node:buffer';
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type DumpPart, DumpReader } from '../core/dump-reader.ts';
import { SettingsTracker } from '../core/dump-settings.ts';
import { ImportError } from '../errors.ts';
import { fileAt, type InputFile } from './input-file.ts';
import { readSqlText, utf16Trait } from './sql-text.ts';

/** The parts that one chunk of the input completes. */
export interface PartBatch {
  /** How many bytes of the input were read for it, before decompression. */
  readonly bytes: number;
  readonly parts: readonly DumpPart[];
}

/** A statement is sent as one string, and V8 has none of 512 MiB. */
const statementBytesMax = 500 * 1024 * 1024;
const sourceDepthMax = 16;

/** Splits files that run one after another in the same session. */
export async function* readFiles(
  files: readonly InputFile[],
  characterSet: string | null,
  serverVersion?: number,
): AsyncGenerator<PartBatch> {
  const tracker = new SettingsTracker(characterSet, serverVersion);
  for (const file of files) yield* readFile(file, tracker, 0);
}

async function* readFile(
  file: InputFile,
  tracker: SettingsTracker,
  depth: number,
): AsyncGenerator<PartBatch> {
  let bytes = 0;
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of file.read()) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  const batchOf = (parts: readonly DumpPart[]): PartBatch => {
    const batch = { bytes, parts };
    bytes = 0;
    return batch;
  };
  // The reader must not go on before an included file has run, because that may change settings.
  async function* withIncludes(found: Iterable<DumpPart>): AsyncGenerator<PartBatch> {
    const parts: DumpPart[] = [];
    for (const part of found) {
      if (part.kind === 'statement') checkCharacterSet(file, part);
      parts.push(part);
      if (part.kind !== 'source') continue;
      yield batchOf(parts.splice(0));
      yield* readFile(await includedFile(file, part, depth), tracker, depth + 1);
    }
    yield batchOf(parts);
  }
  const reader = new DumpReader(file.label, tracker);
  const text = readSqlText(file.label, counted(), file.traits);
  for await (const chunk of file.prepare?.(text) ?? text) {
    yield* withIncludes(reader.push(chunk));
    checkSize(reader);
  }
  yield* withIncludes(reader.end());
}

/** Looks in the working directory, as the `mysql` client does, and then beside the file. */
async function includedFile(
  from: InputFile,
  { text, location }: { readonly text: string; readonly location: string },
  depth: number,
): Promise<InputFile> {
  const places = [
    resolve(text),
    ...(from.path === null ? [] : [resolve(dirname(from.path), text)]),
  ];
  const path = places.find((place) => existsSync(place));
  if (path !== undefined && depth < sourceDepthMax) return await fileAt(path);
  const problem = path === undefined ? 'does not exist' : 'is included again and again';
  throw new ImportError('IMPORT_SOURCE_FAILED', `${location}: the file ${text} ${problem}`);
}

/** UTF-16 is sent as UTF-8, which a session that expects another character set would garble. */
function checkCharacterSet(file: InputFile, part: Extract<DumpPart, { kind: 'statement' }>): void {
  const characterSet = part.sql.dialect.encoding;
  if (!file.traits.has(utf16Trait) || /^(?:utf8|binary)/.test(characterSet)) return;
  if (isAscii(part.sql.bytes)) return;
  const message = `${part.location}: the file is UTF-16, but selects the character set ${characterSet}; change that to utf8mb4`;
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}

function checkSize(reader: DumpReader): void {
  if (reader.pendingBytes <= statementBytesMax) return;
  const message = `${reader.location}: the statement is longer than 500 MiB; is a quote not closed?`;
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}
