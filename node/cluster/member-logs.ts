import { scaledDeadline } from '../../base/deadline.ts';
import type { LogRepairer } from '../../log-store/log-repairer.ts';
import type { PeerLog } from '../../log-store/peer-logs.ts';
import { chainStart, decodeRecord, encodeRecord } from '../../log-store/record-codec.ts';
import { logIndex } from '../../raft/core/types.ts';
import type { AdminPeer, ClusterLink, NodeAnswers } from './cluster-link.ts';

// Both ends of the request by which a node gets an entry that is damaged in its own log.

const timeoutMs = scaledDeadline(3000);

export type EntryLender = Pick<LogRepairer, 'lend'>;

export function logOfMember(member: AdminPeer, link: ClusterLink): PeerLog {
  return async (index) => {
    const reply = await link.send(member, { kind: 'log-entry', index }, { timeoutMs });
    if (reply.kind !== 'answered') return 'unknown';
    if (reply.answer.record === null) return 'lacking';
    const decoded = decodeRecord(Buffer.from(reply.answer.record, 'base64'), index);
    return decoded.kind === 'record' ? decoded.record.entry : 'unknown';
  };
}

export async function lendEntry(
  log: EntryLender,
  index: number,
): Promise<NodeAnswers['log-entry']> {
  const entry = await log.lend(logIndex(index));
  const record = entry && Buffer.concat(encodeRecord(entry, chainStart).buffers);
  return { record: record?.toString('base64') ?? null };
}
