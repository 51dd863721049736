import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { concatBytes } from '../../base/bytes.ts';
import { textOfBytes } from './core/dump-reader.ts';
import { type FolderFile, filesInOrder } from './core/folder-order.ts';
import { dumpBytes, readDumpFile } from './dump-source.ts';
import { ImportError } from './errors.ts';

/** Of one file with definitions. */
const definitionBytesMax = 64 * 1024 * 1024;

export interface DumpFolder {
  readonly bytes: number;
  /** All files as one dump. */
  read(): AsyncGenerator<Uint8Array>;
}

/** A folder that `mydumper` wrote. */
export async function openDumpFolder(path: string): Promise<DumpFolder> {
  const files = filesInOrder(await readdir(path));
  if (files[0]?.kind !== 'schema') {
    const message = `${path} has no file that ends with -schema-create.sql, as a folder of mydumper has`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  let bytes = 0;
  for (const { name } of files) bytes += dumpBytes(name, (await stat(join(path, name))).size);
  return { bytes, read: () => readFiles(path, files) };
}

async function* readFiles(path: string, files: readonly FolderFile[]): AsyncGenerator<Uint8Array> {
  /** The schema that files are for, by its name in theirs. */
  const uses = new Map<string, string>();
  for (const { name, kind, schema } of files) {
    const chunks = readDumpFile(join(path, name));
    if (kind === 'schema') {
      const definition = await textOf(chunks, name);
      uses.set(schema, `USE ${/`(?:[^`]|``)+`/.exec(definition)?.[0]};\n`);
      yield bytesOf(definition);
      continue;
    }
    const use = uses.get(schema);
    if (use === undefined) {
      const message = `${name} belongs to no schema: ${schema}-schema-create.sql is missing`;
      throw new ImportError('IMPORT_SOURCE_FAILED', message);
    }
    yield bytesOf(use);
    if (kind === 'programs' || kind === 'triggers')
      yield bytesOf(withDelimiter(await textOf(chunks, name)));
    else yield* chunks;
  }
}

/** What version 0.10 makes of the character sets of a MySQL 8. */
const lostCharacterSet =
  /^SET character_set_client = ;\nSET character_set_results = ;\nSET collation_connection = .*;$/gm;

/** In these files a statement ends with its line: within a body, a blank follows the semicolon. */
function withDelimiter(text: string): string {
  const repaired = text.replaceAll(lostCharacterSet, 'SET NAMES utf8mb4;');
  return `DELIMITER ;;\n${repaired.replaceAll(';\n', ';;\n')}\nDELIMITER ;\n`;
}

/** One character for each byte. */
async function textOf(chunks: AsyncIterable<Uint8Array>, name: string): Promise<string> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    length += chunk.length;
    if (length > definitionBytesMax) {
      const message = `${name} has more than ${definitionBytesMax} bytes`;
      throw new ImportError('IMPORT_SOURCE_FAILED', message);
    }
    parts.push(chunk);
  }
  return textOfBytes(concatBytes(parts));
}

function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
