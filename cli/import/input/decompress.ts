import { spawn } from 'node:child_process';
import { type Duplex, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { constants, createGunzip, createZstdDecompress } from 'node:zlib';
import { codeOf, messageOf } from '../../../base/errors.ts';
import type { ByteStream, Chunks } from './byte-stream.ts';

export interface Compression {
  readonly name: string;
  /** Matches the first bytes of a file, written in hexadecimal. */
  readonly magic: RegExp;
  /** Throws if the data is damaged or incomplete. */
  decompress(input: ByteStream): Chunks;
}

const chunkSize = 1024 * 1024;
const zstdMagic = 0xfd2fb528;
/** The window of `zstd --long=31`, the largest one. */
const zstdParams = { [constants.ZSTD_d_windowLogMax]: 31 };
const complaintLengthMax = 1024;

export const compressions: readonly Compression[] = [
  {
    name: 'gzip',
    magic: /^1f8b/,
    decompress: (input) => through(input.rest(), createGunzip({ chunkSize })),
  },
  { name: 'zstd', magic: /^(?:28b52ffd|5.2a4d18)/, decompress: zstdFrames },
  { name: 'xz', magic: /^fd377a585a00/, decompress: (input) => throughProgram('xz', input) },
  { name: 'bzip2', magic: /^425a683[1-9]/, decompress: (input) => throughProgram('bzip2', input) },
];

function through(chunks: Chunks, decoder: Duplex): Chunks {
  // A failure destroys the decoder, and so reaches whoever reads from it.
  pipeline(Readable.from(chunks, { objectMode: false }), decoder).catch(() => undefined);
  return decoder;
}

/**
 * Node's decoder silently accepts other data after a frame, and a file that ends within the magic
 * number of the next. So the frames are cut here, by their layout in RFC 8878, section 3.1.
 */
async function* zstdFrames(input: ByteStream): AsyncGenerator<Uint8Array> {
  while ((await input.peek(1)).length > 0) {
    const magic = await input.take(4);
    if (magic.readUInt32LE() === zstdMagic) {
      const decoder = createZstdDecompress({ params: zstdParams });
      yield* through(restOfFrame(magic, input), decoder);
    } else if (magic.readUInt32LE() >>> 4 === 0x184d2a5) {
      let skipped = (await input.take(4)).readUInt32LE();
      while (skipped > 0) skipped -= (await input.take(Math.min(skipped, chunkSize))).length;
    } else throw new Error('other data follows a zstd frame');
  }
}

async function* restOfFrame(magic: Buffer, input: ByteStream): AsyncGenerator<Uint8Array> {
  const [descriptor = 0] = await input.peek(1);
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const windowBytes = isSingleSegment ? 0 : 1;
  const dictionaryBytes = [0, 1, 2, 4][descriptor & 3] ?? 0;
  const sizeBytes = [Number(isSingleSegment), 2, 4, 8][descriptor >> 6] ?? 0;
  yield Buffer.concat([magic, await input.take(1 + windowBytes + dictionaryBytes + sizeBytes)]);
  for (let isLast = false; !isLast;) {
    const header = await input.take(3);
    const fields = header.readUIntLE(0, 3);
    isLast = (fields & 1) === 1;
    const contentBytes = ((fields >> 1) & 3) === 1 ? 1 : fields >> 3;
    const checksumBytes = isLast && (descriptor & 4) !== 0 ? 4 : 0;
    yield Buffer.concat([header, await input.take(contentBytes + checksumBytes)]);
  }
}

/** Node has no decoder for these formats, and their own programs are the fastest ones. */
async function* throughProgram(program: string, input: ByteStream): AsyncGenerator<Uint8Array> {
  const child = spawn(program, ['--decompress', '--stdout']);
  let complaint = '';
  child.stderr.on('data', (chunk: Buffer) => {
    complaint = (complaint + chunk.toString()).slice(0, complaintLengthMax);
  });
  const failure = new Promise<string>((resolve) => {
    child.on('error', (error) =>
      resolve(codeOf(error) === 'ENOENT' ? `install the program ${program}` : messageOf(error)),
    );
    child.on('close', (status) => {
      const [reason = ''] = complaint.trim().split('\n');
      resolve(status === 0 ? '' : reason || `${program} exited with status ${status}`);
    });
  });
  const fed = pipeline(Readable.from(input.rest(), { objectMode: false }), child.stdin).then(
    () => '',
    messageOf,
  );
  try {
    yield* child.stdout;
    const reason = (await failure) || (await fed);
    if (reason !== '') throw new Error(reason);
  } finally {
    child.kill('SIGKILL');
  }
}
