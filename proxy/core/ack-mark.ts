import type { Gtid } from '../../mysql-bridge/formats/binlog/gtid.ts';

// The newest acknowledged GTID in one 64-bit number, which a worker can read atomically. It has six
// digits of the server's UUID, and the number of the transaction. 0 covers nothing.

const numberBits = 39n;
/** A set of one server without tags: the digits of the UUID, and the highest number. */
const plainSet = /^([\da-f]{6})[\da-f-]{30}(?:[:-](\d+))+$/;

/** Caches the upper bits, because consecutive transactions nearly always have the same UUID. */
let newest = { serverUuid: '', bits: 0n };

export function ackMarkOf({ serverUuid, tag, number }: Gtid): bigint {
  if (tag !== '' || number >> numberBits !== 0n) return 0n;
  if (serverUuid !== newest.serverUuid)
    newest = { serverUuid, bits: BigInt(`0x${serverUuid.slice(0, 6)}`) << numberBits };
  return newest.bits | number;
}

/** A server numbers its transactions in the order of its binlog. False means "not known". */
export function isCoveredBy(mark: bigint, gtids: string): boolean {
  const [, serverUuid, highest] = plainSet.exec(gtids) ?? [];
  if (serverUuid === undefined || highest === undefined) return false;
  const own = ackMarkOf({ serverUuid, tag: '', number: BigInt(highest) });
  return own !== 0n && own <= mark && own >> numberBits === mark >> numberBits;
}
