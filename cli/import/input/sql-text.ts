import { messageOf } from '../../../base/errors.ts';
import { ImportError } from '../errors.ts';
import { ByteStream, type Chunks } from './byte-stream.ts';
import { compressions } from './decompress.ts';

// From the bytes of a file to the SQL text in it. Formats are recognised by content, not by name.

const sampleBytes = 4096;
/** A file that was compressed twice is a common accident; more layers are not. */
const layersMax = 3;
const extractFirst = 'extract it, and import the SQL files or their directory';

/** Files that people take for a dump. The patterns see one character for each byte. */
const otherFormats: readonly (readonly [pattern: RegExp, explanation: string])[] = [
  [/^.{257}ustar/s, `a tar archive; ${extractFirst}`],
  [/^7z\xbc\xaf/, `a 7z archive; ${extractFirst}`],
  [/^Rar!/, `a RAR archive; ${extractFirst}`],
  [/^PK\p{Cc}{2}/u, `a zip archive inside another archive; ${extractFirst}`],
  [/^\p{Cc}"M\p{Cc}/u, 'compressed with lz4; use lz4 -dc FILE | binraft import -'],
  [/^(?:Salted__|age-encryption|-----BEGIN PGP)/, 'encrypted; decrypt it first'],
  [/^XBSTCK/, 'a physical backup; start a server on it, and import from that server'],
  [/^\xfebin/, 'a binary log, not a dump'],
  [/^SQLite format 3/, 'a SQLite database, not a dump of MySQL'],
  [/^(?:PGDMP|--\s+-- PostgreSQL database)/, 'a dump of PostgreSQL, not of MySQL'],
  [/^\s*<(?:!doctype|html|\?xml)/i, 'HTML or XML, not SQL'],
  [/^(?:\xff\xfe\0\0|\0\0\xfe\xff)/, 'UTF-32 text; save it as UTF-8'],
];

/** What was found out about a file while it was read, such as `gzip` and `UTF-16`. */
export type FileTraits = Set<string>;

export const utf16Trait = 'UTF-16';

/** Yields the text of a file as the `mysql` client would read it from an uncompressed copy. */
export async function* readSqlText(
  name: string,
  chunks: Chunks,
  traits: FileTraits,
): AsyncGenerator<Uint8Array> {
  const layers = [new ByteStream(chunks)];
  try {
    const text = await decoded(await decompressed(layers, traits), traits);
    yield* withUnixLineEnds(text, traits);
  } catch (cause) {
    const format = traits.size === 0 ? '' : ` (${[...traits].join(', ')})`;
    const message = `cannot read ${name}${format}: ${messageOf(cause)}`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message, cause);
  } finally {
    for (const layer of layers.toReversed()) await layer.close().catch(() => undefined);
  }
}

/** Adds a stream to `layers` for each compression, and returns the innermost one. */
async function decompressed(layers: ByteStream[], traits: FileTraits): Promise<ByteStream> {
  for (const layer of layers) {
    const head = (await layer.peek(8)).toString('hex');
    const compression = compressions.find(({ magic }) => magic.test(head));
    if (compression === undefined) return layer;
    traits.add(compression.name);
    if (layers.length <= layersMax) layers.push(new ByteStream(compression.decompress(layer)));
  }
  throw new Error(`it is compressed more than ${layersMax} times`);
}

async function decoded(input: ByteStream, traits: FileTraits): Promise<Chunks> {
  const sample = (await input.peek(sampleBytes)).toString('latin1');
  const [, explanation] = otherFormats.find(([pattern]) => pattern.test(sample)) ?? [];
  if (explanation !== undefined) throw new Error(`it is ${explanation}`);
  // Without a byte-order mark, UTF-16 is known by the zero byte of each ASCII character.
  const isLittle = /^(?:\xff\xfe|(?:[^\0]\0){2})/.test(sample);
  if (isLittle || /^(?:\xfe\xff|(?:\0[^\0]){2})/.test(sample)) {
    traits.add(utf16Trait);
    return utf8OfUtf16(input.rest(), isLittle ? 'utf-16le' : 'utf-16be');
  }
  // Later bytes may belong to a BLOB. A dump that was cut off may be followed by zeros.
  if (/^[^'"]{0,64}?[^\s -\xff]/.test(sample)) throw new Error('it is binary data, not SQL text');
  if (/^(?:--|#)[^\n]*\r[^\n]+$/.test(sample))
    throw new Error("its lines end with CR alone; convert them with tr '\\r' '\\n'");
  if (sample.startsWith('\xef\xbb\xbf')) traits.add('UTF-8 with a byte-order mark');
  return input.rest();
}

async function* utf8OfUtf16(chunks: Chunks, encoding: string): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  for await (const chunk of chunks) yield Buffer.from(decoder.decode(chunk, { stream: true }));
  yield Buffer.from(decoder.decode());
}

/** The `mysql` client drops the CR at the end of every line, also inside a string. */
async function* withUnixLineEnds(chunks: Chunks, traits: FileTraits): AsyncGenerator<Uint8Array> {
  let held = '';
  for await (const chunk of chunks) {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    if (held === '' && !bytes.includes('\r')) {
      yield bytes;
      continue;
    }
    const text = held + bytes.toString('latin1');
    if (text.includes('\r\n')) traits.add('Windows line ends');
    held = text.endsWith('\r') ? '\r' : '';
    yield Buffer.from(text.slice(0, text.length - held.length).replaceAll('\r\n', '\n'), 'latin1');
  }
  yield Buffer.from(held);
}
