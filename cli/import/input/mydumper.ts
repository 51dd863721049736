import { posix } from 'node:path';
import { filesInOrder, type MydumperFile } from '../core/mydumper-order.ts';
import { ImportError } from '../errors.ts';
import type { Chunks } from './byte-stream.ts';
import type { InputFile } from './input-file.ts';
import { readSqlText } from './sql-text.ts';

/** The largest file with definitions or metadata. */
const definitionBytesMax = 64 * 1024 * 1024;

export function isMydumperFile({ name }: InputFile): boolean {
  return /-schema-create\.sql(?:\.gz|\.zst)?$|(?:^|\/)metadata(?:\.partial.*)?$/.test(name);
}

/** Returns the files of a `mydumper` directory in order, each with the schema that it is for. */
export async function mydumperFiles(
  label: string,
  all: readonly InputFile[],
): Promise<readonly InputFile[]> {
  const byName = new Map(all.map((file) => [posix.basename(file.name), file]));
  await checkFinished(label, byName);
  /** The USE statement of each schema, by the name that the schema has in file names. */
  const uses = new Map<string, string>();
  const files: InputFile[] = [];
  for (const { name, kind, schema } of filesInOrder([...byName.keys()])) {
    const file = byName.get(name);
    if (file === undefined) continue;
    if (kind === 'schema') {
      const [quotedName] = /`(?:[^`]|``)+`/.exec(await textOfFile(file)) ?? [schema];
      uses.set(schema, `USE ${quotedName}; `);
      files.push(file);
      continue;
    }
    const use = uses.get(schema);
    if (use === undefined) {
      const message = `${file.label} belongs to no schema: ${schema}-schema-create.sql is missing`;
      throw new ImportError('IMPORT_SOURCE_FAILED', message);
    }
    files.push({ ...file, prepare: (text) => asScript(text, { use, kind, label: file.label }) });
  }
  return files;
}

/** `mydumper` renames `metadata.partial` to `metadata` as its last step. */
async function checkFinished(label: string, files: ReadonlyMap<string, InputFile>): Promise<void> {
  const metadata = files.get('metadata');
  const partial = [...files.keys()].find((name) => name.startsWith('metadata.partial'));
  let evidence: string;
  if (partial !== undefined) evidence = `it still has the file ${partial}`;
  else if (metadata === undefined) evidence = 'it has no file named metadata';
  else if (/Finished dump at/i.test(await textOfFile(metadata))) return;
  else evidence = 'its file metadata has no line "Finished dump at"';
  const message = `mydumper did not finish the dump in ${label}: ${evidence}. Take the dump again`;
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}

/** Version 0.10 writes these lines for a MySQL 8, whose character sets it does not know. */
const lostCharacterSet =
  /^SET character_set_client = ;\nSET character_set_results = ;\nSET collation_connection = .*;$/gm;

async function* asScript(
  chunks: Chunks,
  file: { readonly use: string; readonly kind: MydumperFile['kind']; readonly label: string },
): AsyncGenerator<Uint8Array> {
  // The USE goes on the first line, so that line numbers stay those of the file.
  yield Buffer.from(file.use, 'latin1');
  if (file.kind !== 'programs' && file.kind !== 'triggers') {
    yield* chunks;
    return;
  }
  // In this format a statement ends with its line; inside a body, a space follows each semicolon.
  const text = (await textOf(chunks, file.label)).replaceAll(
    lostCharacterSet,
    'SET NAMES utf8mb4;',
  );
  yield Buffer.from(`DELIMITER ;;\n${text.replaceAll(';\n', ';;\n')}`, 'latin1');
}

function textOfFile(file: InputFile): Promise<string> {
  return textOf(readSqlText(file.label, file.read(), file.traits), file.label);
}

/** The text has one character for each byte. */
async function textOf(chunks: Chunks, label: string): Promise<string> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    length += chunk.length;
    if (length > definitionBytesMax) {
      const message = `${label} is larger than ${definitionBytesMax} bytes`;
      throw new ImportError('IMPORT_SOURCE_FAILED', message);
    }
    parts.push(chunk);
  }
  return Buffer.concat(parts).toString('latin1');
}
