import { z } from 'zod';
import { decodeChecked, encodeChecked } from '../../base/checked-json.ts';
import type { StateFile } from '../../base/state-file.ts';
import { isNodeId, type NodeId, nodeId } from '../core/types.ts';
import type { LogOrigin } from './log-origin.ts';

/** What a node keeps beside its log. */
export interface OriginRecord {
  /** The disk id of the log. A record that has outlived its log names another one. */
  readonly disk: string;
  /** Null for a log that version 0.5.0 or earlier has begun. */
  readonly origin: LogOrigin | null;
  /** The nodes that had the log of another cluster when they last connected. */
  readonly foreignPeers: readonly NodeId[];
}

const fileSchema = z.object({
  disk: z.string(),
  origin: z.object({ founding: z.string().nullable(), disks: z.array(z.string()) }).nullable(),
  foreignPeers: z.array(z.string().refine(isNodeId).transform(nodeId)),
});

/** Returns null without a file, and rejects if the file is damaged. */
export async function readOriginRecord(file: StateFile): Promise<OriginRecord | null> {
  const text = await file.read();
  return text === null ? null : fileSchema.parse(decodeChecked(text));
}

export function writeOriginRecord(file: StateFile, record: OriginRecord): Promise<void> {
  return file.replace(encodeChecked(record));
}
