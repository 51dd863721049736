/**
 * The keys in LevelDB: one byte of kind, and for some kinds a big-endian number, so that they sort
 * like their numbers. `migration/level-keys.ts` has the kinds that must not be used again.
 *
 * ```text
 * 0x40             the cluster id, the node id and the format version
 * 0x48             the disk id
 * 0x58             the checkpoint
 * 0x60 number:u64  the index of a full segment
 * ```
 */
const segmentKind = 0x60;

export const identityKey: Uint8Array = Uint8Array.of(0x40);
export const diskKey: Uint8Array = Uint8Array.of(0x48);
export const checkpointKey: Uint8Array = Uint8Array.of(0x58);

export function segmentKey(number: number): Uint8Array {
  return numberedKey(segmentKind, number);
}

export function numberedKey(kind: number, number: number): Uint8Array {
  const key = new Uint8Array(9);
  const view = new DataView(key.buffer);
  view.setUint8(0, kind);
  view.setBigUint64(1, BigInt(number));
  return key;
}
