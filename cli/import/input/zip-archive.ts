import { crc32 } from 'node:zlib';
import { type Entry, openPromise, type ZipFile } from 'yauzl';
import type { InputFile } from './input-file.ts';

/** Lists the files of a zip archive. The archive stays open until `resources` is disposed of. */
export async function filesInZip(
  path: string,
  label: string,
  resources: AsyncDisposableStack,
): Promise<readonly InputFile[]> {
  const zip = await openPromise(path, { autoClose: false });
  resources.defer(() => zip.close());
  const files: InputFile[] = [];
  for await (const entry of zip.eachEntry()) {
    const { fileName: name, uncompressedSize: size } = entry;
    if (name.endsWith('/') || name.startsWith('__MACOSX/')) continue;
    const read = (): AsyncGenerator<Uint8Array> => readEntry(zip, entry);
    files.push({
      label: `${label}/${name}`,
      name,
      path: null,
      size,
      traits: new Set(['zip']),
      read,
    });
  }
  return files;
}

/** The library does not verify checksums. */
async function* readEntry(zip: ZipFile, entry: Entry): AsyncGenerator<Uint8Array> {
  if (entry.isEncrypted()) throw new Error('it is encrypted; extract it first');
  let checksum = 0;
  for await (const chunk of await zip.openReadStreamPromise(entry)) {
    checksum = crc32(chunk, checksum);
    yield chunk;
  }
  if (checksum !== entry.crc32) throw new Error('its checksum is wrong, so the archive is damaged');
}
