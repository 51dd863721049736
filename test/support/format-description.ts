import { decodeEventHeader } from '../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../mysql-bridge/formats/binlog/event-types.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { PacketCollector } from '../../mysql-bridge/formats/protocol/packet-framer.ts';
import type { PacketPiece } from '../../mysql-bridge/formats/protocol/packet-piece.ts';
import { DumpClient, type DumpOptions } from '../../mysql-bridge/server/client/dump-client.ts';
import { MySqlConnectionError } from '../../mysql-bridge/server/client/errors.ts';

/** A dump begins with a ROTATE and a FORMAT_DESCRIPTION; both are some hundred bytes. */
const packetBytesMax = 64 * 1024;

/**
 * Captures the FORMAT_DESCRIPTION event of a running server, for
 * `SourceServerOptions.formatDescription`. It depends only on the server's version and checksum
 * setting, so once per start is enough. The dump excludes all transactions, and does not use
 * semisync, so no commit depends on it.
 */
export async function captureFormatDescription(
  options: Omit<DumpOptions, 'isSemisync'>,
): Promise<Uint8Array> {
  await using client = await DumpClient.open({ ...options, isSemisync: false });
  const exclude = GtidSet.parse(await client.executedGtids()).encode();
  const collector = new PacketCollector({ payloadBytesMax: packetBytesMax });
  const found = Promise.withResolvers<Uint8Array>();
  client.start(exclude, {
    onPieces(pieces: readonly PacketPiece[]) {
      for (const piece of pieces) {
        const packet = collector.add(piece);
        const event = packet?.payload.slice(1);
        if (event === undefined || decodeEventHeader(event).type !== EventType.formatDescription) {
          continue;
        }
        found.resolve(event);
        return;
      }
    },
    onEnd(error) {
      const lost = 'the dump ended before its format description';
      found.reject(error ?? new MySqlConnectionError('MYSQL_CONNECTION_LOST', lost));
    },
  });
  return await found.promise;
}
