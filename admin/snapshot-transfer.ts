import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import type { Clock } from '../base/clock.ts';
import { after } from '../base/clock.ts';
import { messageOf, OperationalError } from '../base/errors.ts';
import type { SnapshotLabel } from '../mysql-bridge/snapshot/core/snapshot-status.ts';
import type { SnapshotCopy } from '../mysql-bridge/snapshot/snapshot-files.ts';
import { isFolder } from '../mysql-bridge/snapshot/snapshot-files.ts';
import type { SnapshotKeeper } from '../mysql-bridge/snapshot/snapshot-keeper.ts';
import { decodeNote, encodeNote } from '../mysql-bridge/snapshot/snapshot-note.ts';
import { Throttle } from '../mysql-bridge/snapshot/throttle.ts';
import { SnapshotFetchError, SnapshotGoneError } from '../raft/errors.ts';
import { badRequest, type Handler, refused } from './route.ts';

// The files of a snapshot on their way to another node or a backup: both ends.

const path = '/snapshot';
/** Each reads from the disk that commits wait for. */
const streamsMax = 4;
/** A transfer of which nothing comes for so long is cut, and taken up again. */
const silenceMs = 15_000;
/** A backup may pause while it uploads what it has. */
const unreadMsMax = 300_000;

const count = z.coerce.number().int().nonnegative();
const querySchema = z.object({
  index: count,
  takenAt: z.string(),
  file: count.optional(),
  from: count.default(0),
});

export interface SnapshotLender extends Pick<SnapshotKeeper, 'lend' | 'holdFor'> {
  readonly mebibytesPerSecond: number;
}

/**
 * `GET /snapshot?index=N&takenAt=TIME`: the note of a snapshot; with `&file=K&from=BYTE`, one of
 * its files. It is all data of the cluster, so only administrators get it.
 */
export function snapshotFilesRoute(lender: SnapshotLender, clock: Clock): Handler {
  let streams = 0;
  return (request, reply) => {
    const query = querySchema.safeParse(request.query).data;
    if (query === undefined)
      return badRequest(reply, 'the query is index=N&takenAt=TIME, as GET /status shows them');
    const { index, file, from } = query;
    const copy = lender.lend(query);
    if (copy === null) return refused(reply, 410, new SnapshotGoneError(index).message);
    if (file === undefined) return reply.type('text/plain').send(encodeNote(copy.note));
    if (isFolder(copy.note.files[file] ?? { path: '/' }))
      return badRequest(reply, `the snapshot has no file ${file}`);
    if (streams >= streamsMax)
      return refused(reply, 503, `${streamsMax} others fetch snapshots of this node`);
    streams += 1;
    const stop = new AbortController();
    reply.raw.setTimeout(unreadMsMax, () => reply.raw.destroy());
    reply.raw.once('close', () => {
      streams -= 1;
      stop.abort();
    });
    const pieces = throttled(
      copy.read(file, from),
      new Throttle(clock, lender.mebibytesPerSecond, stop.signal),
    );
    return reply
      .type('application/octet-stream')
      .send(Readable.from(pieces, { objectMode: false }));
  };
}

async function* throttled(
  pieces: AsyncIterable<Uint8Array>,
  throttle: Throttle,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    yield piece;
    await throttle.took(piece.length);
  }
}

/** A snapshot at another node. `get` answers with the body of a path there, or rejects. */
export async function openRemoteCopy(
  { index, takenAt }: SnapshotLabel,
  get: (path: string, signal: AbortSignal) => Promise<AsyncIterable<Uint8Array>>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<SnapshotCopy> {
  async function* read(query: string): AsyncGenerator<Uint8Array> {
    const silent = new AbortController();
    const listen = (): (() => void) =>
      after(clock, silenceMs, () => silent.abort(new Error(`nothing came for ${silenceMs} ms`)));
    let heard = listen();
    try {
      const place = `${path}?index=${index}&takenAt=${encodeURIComponent(takenAt)}${query}`;
      for await (const piece of await get(place, AbortSignal.any([signal, silent.signal]))) {
        heard();
        yield piece;
        heard = listen();
      }
    } catch (cause) {
      if (cause instanceof OperationalError && !silent.signal.aborted) throw cause;
      throw new SnapshotFetchError(messageOf(silent.signal.reason ?? cause), cause);
    } finally {
      heard();
    }
  }
  const note = decodeNote(await text(read('')));
  return { note, read: (file, from) => read(`&file=${file}&from=${from}`) };
}
