import { ByteWriter, concatBytes } from '../../base/bytes.ts';
import { binlogMagic } from '../../mysql-bridge/formats/binlog/binlog-file-scan.ts';
import { buildEvent, ChecksumAlgorithm } from '../../mysql-bridge/formats/binlog/checksum.ts';
import { writeFormatDescription } from '../../mysql-bridge/formats/binlog/control-events.ts';
import {
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../mysql-bridge/formats/binlog/event-types.ts';

/** The length of the fixed part of each event type, from type 1 on, as MySQL 9.7 announces them. */
const postHeaderLengths = Uint8Array.of(
  ...[0, 13, 0, 8, 0, 0, 0, 0, 4, 0, 4, 0, 0, 0, 99, 0, 4, 26, 8, 0, 0],
  ...[0, 0, 0, 0, 2, 0, 0, 0, 10, 10, 10, 42, 42, 0, 18, 52, 0, 10, 40, 0, 0],
);

/**
 * The magic number and the format description that begin a binlog file. The Raft log has neither,
 * and a node that has crashed may have no binlog to copy them from. A witness has no `series`.
 */
export function binlogFileHead(series: string | null, nowMs: number): Uint8Array {
  const writer = new ByteWriter();
  writeFormatDescription(writer, {
    kind: 'format-description',
    binlogVersion: 4,
    serverVersion: `${series ?? '8.0'}.0-binraft`,
    created: 0,
    headerLength: eventHeaderBytes,
    postHeaderLengths,
    checksumAlgorithm: ChecksumAlgorithm.crc32,
  });
  const body = writer.finish();
  const header = {
    timestamp: Math.floor(nowMs / 1000),
    type: EventType.formatDescription,
    serverId: 1,
    logPos: binlogMagic.length + eventHeaderBytes + body.length + eventChecksumBytes,
    flags: 0,
  };
  return concatBytes([binlogMagic, buildEvent(header, body)]);
}
