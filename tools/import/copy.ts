import { createHash } from 'node:crypto';
import { messageOf } from '../../base/errors.ts';
import type { ClusterSession } from './cluster-session.ts';
import type { DumpPart } from './core/dump-reader.ts';
import type { DumpJudge, ImportStep } from './core/judge.ts';
import type { CopyPiece, PieceFate, Resumption } from './core/resumption.ts';
import { readDump } from './dump-source.ts';
import { ImportError } from './errors.ts';
import type { ImportNotes } from './import-notes.ts';

/**
 * One transaction. More saves little, and less makes each of them wait for the quorum more often.
 */
const pieceBytesMax = 4 * 1024 * 1024;

export interface CopyOptions {
  /** A dump; nothing is kept of it but what is under way. */
  readonly chunks: AsyncIterable<Uint8Array>;
  readonly judge: DumpJudge;
  /** Rows go through all of them at once; definitions through the first. */
  readonly sessions: readonly ClusterSession[];
  readonly notes: ImportNotes;
  readonly resumption: Resumption;
  readonly onProgress: (counts: { readonly rows: number; readonly bytes: number }) => void;
}

/** Reads a dump to its end, and only judges it. */
export async function lookThrough({
  chunks,
  judge,
  onProgress,
}: Pick<CopyOptions, 'chunks' | 'judge' | 'onProgress'>): Promise<void> {
  let sum = 0;
  for await (const { bytes, parts } of readDump(chunks)) {
    sum += bytes;
    for (const part of parts) {
      if (part.kind === 'comment') judge.readComment(part.text);
      else judge.judge(part.bytes);
    }
    onProgress({ rows: 0, bytes: sum });
  }
  judge.end();
}

/** What the cluster refuses becomes a finding of the judge, and the rest goes on. */
export class DumpCopy {
  readonly #options: CopyOptions;
  readonly #free: ClusterSession[];
  readonly #busy = new Set<Promise<void>>();
  #piece: ImportStep[] = [];
  #pieceBytes = 0;
  #pieces = 0;
  #isChanged = false;
  #rows = 0;
  #bytes = 0;
  #failure: unknown = null;

  constructor(options: CopyOptions) {
    this.#options = options;
    this.#free = [...options.sessions];
  }

  /**
   * Answers how many rows are there; null when the copy that it was to resume is of another dump.
   * Rejects when the dump cannot be read, or the cluster takes nothing for too long.
   */
  async run(): Promise<number | null> {
    const { chunks, onProgress } = this.#options;
    try {
      for await (const { bytes, parts } of readDump(chunks)) {
        this.#bytes += bytes;
        for (const part of parts) await this.#take(part);
        if (this.#isChanged) return null;
        onProgress({ rows: this.#rows, bytes: this.#bytes });
      }
      for (const step of this.#options.judge.end()) await this.#carryOut(step);
      await this.#settle();
    } finally {
      // Half a piece is not sent: the next import would cut the same dump elsewhere.
      await Promise.all(this.#busy);
    }
    return this.#isChanged || !this.#options.resumption.isThrough ? null : this.#rows;
  }

  async #take(part: DumpPart): Promise<void> {
    if (part.kind === 'comment') this.#options.judge.readComment(part.text);
    else for (const step of this.#options.judge.judge(part.bytes)) await this.#carryOut(step);
  }

  async #carryOut(step: ImportStep): Promise<void> {
    if (step.kind === 'definition') {
      await this.#settle();
      await this.#define(step);
      return;
    }
    if (this.#piece.length > 0 && this.#piece[0]?.what !== step.what) await this.#send();
    this.#piece.push(step);
    this.#pieceBytes += step.sql.length;
    if (this.#pieceBytes >= pieceBytesMax) await this.#send();
  }

  async #define(step: ImportStep): Promise<void> {
    const { piece, fate } = this.#number(step, [step]);
    if (fate !== 'send' && fate !== 'repeat') return;
    await this.#options.notes.noteDefinition(piece);
    try {
      await this.#options.sessions[0]?.define(step, fate === 'repeat');
    } catch (thrown) {
      await this.#refused(step, thrown);
    }
  }

  /** Makes the next piece of these steps, and finds out whether the cluster needs it. */
  #number(
    { kind, what }: ImportStep,
    steps: readonly ImportStep[],
  ): { readonly piece: CopyPiece; readonly fate: PieceFate['kind'] } {
    this.#pieces += 1;
    const piece = { number: this.#pieces, kind, what, digest: digestOf(steps) };
    const fate = this.#options.resumption.fateOf(piece);
    if (fate.kind === 'skip') this.#rows += fate.rows;
    this.#isChanged ||= fate.kind === 'changed';
    return { piece, fate: this.#isChanged ? 'changed' : fate.kind };
  }

  /** Everything that was taken is there, or was refused. */
  async #settle(): Promise<void> {
    await this.#send();
    await Promise.all(this.#busy);
    if (this.#failure !== null) throw this.#failure;
  }

  /** Returns once a session carries the rows. */
  async #send(): Promise<void> {
    const steps = this.#piece;
    this.#piece = [];
    this.#pieceBytes = 0;
    if (steps[0] === undefined) return;
    const { piece, fate } = this.#number(steps[0], steps);
    if (fate !== 'send') return;
    while (this.#free.length === 0) await Promise.race(this.#busy);
    if (this.#failure !== null) throw this.#failure;
    const session = this.#free.pop();
    if (session === undefined) return;
    const load = this.#load(session, piece, steps).finally(() => {
      this.#free.push(session);
      this.#busy.delete(load);
    });
    this.#busy.add(load);
  }

  async #load(
    session: ClusterSession,
    piece: CopyPiece,
    steps: readonly ImportStep[],
  ): Promise<void> {
    try {
      // Another session may count while this one waits.
      const rows = await session.load(steps, this.#options.notes.noteOfRows(piece));
      this.#rows += rows;
    } catch (thrown) {
      await this.#refused(piece, thrown);
    }
  }

  /** Never rejects. */
  async #refused(step: Pick<ImportStep, 'what'>, thrown: unknown): Promise<void> {
    if (thrown instanceof ImportError) {
      this.#failure ??= thrown;
      return;
    }
    this.#options.judge.refuse(step, serverText(thrown));
    // The notes do not say what was refused.
    await this.#options.notes.spoil().catch((failure: unknown) => {
      this.#failure ??= failure;
    });
  }
}

function digestOf(steps: readonly ImportStep[]): string {
  const hash = createHash('sha256');
  for (const { schema, settings, sql } of steps)
    hash.update(JSON.stringify([schema, [...settings], sql.length])).update(sql);
  return hash.digest('base64');
}

/** The session reads one character for each byte. */
function serverText(thrown: unknown): string {
  return Buffer.from(messageOf(thrown), 'latin1').toString('utf8');
}
