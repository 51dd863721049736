import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../../base/checked-json.ts';
import { replaceFile } from '../../../base/durable-files.ts';
import { messageOf } from '../../../base/errors.ts';
import { stateFile } from '../../../base/state-file.ts';
import { logIndex, term } from '../../../raft/core/types.ts';
import { formatGtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { CommittedMarks } from './committed-marks.ts';
import type { LedgerRecord } from './ledger-state.ts';
import type { LoggedTransaction } from './transaction-scan.ts';

/**
 * The result of reading a checkpoint, which saves a start from reading the whole log. A checkpoint
 * covers only committed entries, so it never becomes wrong. The index, term and payload checksum of
 * its last entry prove that it belongs to this log (Log Matching, Raft thesis §3.5).
 */
export type CheckpointFinding =
  | { readonly kind: 'found'; readonly record: LedgerRecord }
  | { readonly kind: 'none' }
  | { readonly kind: 'unusable'; readonly reason: string };

const version = 1;
const count = z.number().int().nonnegative();
const checkpointSchema = z.object({
  version: z.literal(version),
  index: count,
  term: count,
  payloadCrc32: count,
  logHash: z.string().regex(/^[0-9a-f]{64}$/),
  transactionCount: count,
  lastTransaction: z.object({ gtid: z.string(), firstIndex: count, finalIndex: count }).nullable(),
  committed: z.string(),
  marks: z.array(z.object({ index: count, committed: z.string() })),
});

export function encodeCheckpoint(record: LedgerRecord): string {
  const { settled, committed, transactionCount, lastTransaction, marks } = record;
  const fields: z.input<typeof checkpointSchema> = {
    version,
    index: settled.index,
    term: settled.term,
    payloadCrc32: settled.payloadCrc32,
    logHash: settled.logHash,
    transactionCount,
    lastTransaction:
      lastTransaction === null
        ? null
        : { ...lastTransaction, gtid: formatGtid(lastTransaction.gtid) },
    committed: committed.toString(),
    marks: marks.all.map((mark) => ({ index: mark.index, committed: mark.committed.toString() })),
  };
  return encodeChecked(fields);
}

export function decodeCheckpoint(text: string, marksMax: number): CheckpointFinding {
  try {
    return { kind: 'found', record: fromFields(decodeChecked(text), marksMax) };
  } catch (cause) {
    return { kind: 'unusable', reason: messageOf(cause) };
  }
}

/** Where checkpoints are kept. */
export interface CheckpointFiles {
  /** Null when there is none. */
  read(path: string): Promise<string | null>;
  /**
   * Replaces the file atomically. The rename is not synced, so a power cut may bring the previous
   * checkpoint back.
   */
  replace(path: string, text: string): Promise<void>;
}

export async function readCheckpoint(
  path: string,
  options: { readonly marksMax: number; readonly files?: CheckpointFiles | undefined },
): Promise<CheckpointFinding> {
  const { marksMax, files = realFiles } = options;
  try {
    const text = await files.read(path);
    return text === null ? { kind: 'none' } : decodeCheckpoint(text, marksMax);
  } catch (cause) {
    return { kind: 'unusable', reason: messageOf(cause) };
  }
}

/** Replaces the checkpoint file atomically. */
export async function writeCheckpoint(
  path: string,
  record: LedgerRecord,
  files: CheckpointFiles = realFiles,
): Promise<void> {
  // Encode before the first `await`, because the ledger keeps advancing.
  const text = encodeCheckpoint(record);
  await files.replace(path, text);
}

const realFiles: CheckpointFiles = {
  read: (path) => stateFile(path).read(),
  replace: async (path, text) => {
    await mkdir(dirname(path), { recursive: true });
    await replaceFile(path, text);
  },
};

function fromFields(fields: unknown, marksMax: number): LedgerRecord {
  const parsed = checkpointSchema.parse(fields);
  // The ledger may have added later marks while the checkpoint was queued.
  const marks = parsed.marks
    .filter(({ index }) => index <= parsed.index)
    .map((mark) => ({
      index: logIndex(mark.index),
      committed: GtidSet.parse(mark.committed),
    }));
  return {
    settled: {
      index: logIndex(parsed.index),
      term: term(parsed.term),
      payloadCrc32: parsed.payloadCrc32,
      logHash: parsed.logHash,
    },
    committed: GtidSet.parse(parsed.committed),
    transactionCount: parsed.transactionCount,
    lastTransaction: lastTransactionOf(parsed.lastTransaction),
    marks: new CommittedMarks(marksMax, marks.slice(-marksMax)),
  };
}

function lastTransactionOf(
  fields: z.infer<typeof checkpointSchema>['lastTransaction'],
): LoggedTransaction | null {
  if (fields === null) return null;
  const [source] = GtidSet.parse(fields.gtid).sources;
  const number = source?.intervals[0]?.first;
  if (source === undefined || number === undefined) throw new Error('its last gtid is empty');
  return {
    gtid: { serverUuid: source.serverUuid, tag: source.tag, number },
    firstIndex: logIndex(fields.firstIndex),
    finalIndex: logIndex(fields.finalIndex),
  };
}
