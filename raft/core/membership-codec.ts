import { ByteReader, BytesError, ByteWriter, fromUtf8, utf8 } from '../../base/bytes.ts';
import { type DiskId, isDiskId } from './disk.ts';
import {
  hasDiskIds,
  type Member,
  type MemberAddress,
  type MemberKind,
  type Membership,
  membershipFault,
  membersMax,
} from './membership.ts';
import { isNodeId, nodeId } from './types.ts';

/**
 * The first byte of every membership record. Format 2 has disk ids. A record without them, as
 * in the logs of version 0.1.0a, has format 1.
 */
const codecVersions = { plain: 1, withDisks: 2 } as const;

const kindCodes: Readonly<Record<MemberKind, number>> = { voter: 1, learner: 2, witness: 3 };

/**
 * More than any valid record takes: two configurations of `membersMax` members with the longest
 * names.
 */
export const membershipBytesMax = 32_768;

export type DecodedMembership =
  | { readonly kind: 'membership'; readonly membership: Membership }
  | { readonly kind: 'malformed'; readonly reason: string };

/**
 * The payload of a membership entry, and the membership in a snapshot's metadata. Integers are
 * little-endian.
 *
 * ```text
 * u8 version
 * twice, first the incoming then the outgoing configuration:
 *   u8 count, then for each member:
 *     u8 kind              1 voter, 2 learner, 3 witness
 *     u8 promotion         0 none, else a kind
 *     u8 length, id
 *     u8 length, host      0: no address, and no port follows
 *     u16 port
 *     u8 length, disk      version 2 alone; 0: not known
 * ```
 */
export function encodeMembership({ incoming, outgoing }: Membership): Uint8Array {
  const hasDisks = hasDiskIds({ incoming, outgoing });
  const writer = new ByteWriter().u8(hasDisks ? codecVersions.withDisks : codecVersions.plain);
  for (const members of [incoming, outgoing]) {
    writer.u8(members.length);
    for (const member of members) {
      writeMember(writer, member);
      if (hasDisks) writeText(writer, member.disk ?? '');
    }
  }
  return writer.finish();
}

/** A record is malformed unless it is the exact encoding of a valid configuration. */
export function decodeMembership(bytes: Uint8Array): DecodedMembership {
  if (bytes.length > membershipBytesMax) return malformed(`${bytes.length} bytes`);
  try {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    const hasDisks = version === codecVersions.withDisks;
    if (!hasDisks && version !== codecVersions.plain) return malformed(`version ${version}`);
    const incoming = readMembers(reader, { hasDisks });
    const membership = { incoming, outgoing: readMembers(reader, { hasDisks }) };
    if (hasDisks && !hasDiskIds(membership)) return malformed('no disk in a record with disks');
    if (reader.left > 0) return malformed(`${reader.left} bytes too many`);
    const fault = membershipFault(membership);
    return fault === null ? { kind: 'membership', membership } : malformed(fault);
  } catch (thrown) {
    if (thrown instanceof BytesError) return malformed(thrown.message);
    throw thrown;
  }
}

function malformed(reason: string): DecodedMembership {
  return { kind: 'malformed', reason };
}

function writeMember(writer: ByteWriter, { id, kind, address, promotion }: Member): void {
  writer.u8(kindCodes[kind]).u8(promotion === null ? 0 : kindCodes[promotion]);
  writeText(writer, id);
  if (address === null) {
    writer.u8(0);
    return;
  }
  writeText(writer, address.host);
  writer.u16(address.port);
}

function writeText(writer: ByteWriter, text: string): void {
  const bytes = utf8(text);
  writer.u8(bytes.length).bytes(bytes);
}

function readMembers(
  reader: ByteReader,
  version: { readonly hasDisks: boolean },
): readonly Member[] {
  const count = reader.u8();
  if (count > membersMax)
    throw new BytesError(`${count} members, but at most ${membersMax} are allowed`);
  return Array.from({ length: count }, () => {
    const member = readMember(reader);
    const disk = version.hasDisks ? readDisk(reader) : null;
    return disk === null ? member : { ...member, disk };
  });
}

function readDisk(reader: ByteReader): DiskId | null {
  const text = readText(reader);
  if (text === '') return null;
  if (!isDiskId(text)) throw new BytesError(`${JSON.stringify(text)} is not a valid disk id`);
  return text;
}

function readMember(reader: ByteReader): Member {
  const kind = kindOf(reader.u8());
  const promotion = promotionOf(reader.u8());
  const id = readText(reader);
  if (!isNodeId(id)) throw new BytesError(`${JSON.stringify(id)} is not a valid node id`);
  return { id: nodeId(id), kind, address: readAddress(reader), promotion };
}

function readAddress(reader: ByteReader): MemberAddress | null {
  const host = readText(reader);
  return host === '' ? null : { host, port: reader.u16() };
}

function readText(reader: ByteReader): string {
  return fromUtf8(reader.bytes(reader.u8()));
}

function kindOf(code: number): MemberKind {
  switch (code) {
    case kindCodes.voter:
      return 'voter';
    case kindCodes.learner:
      return 'learner';
    case kindCodes.witness:
      return 'witness';
    default:
      throw new BytesError(`${code} is not a known kind of member`);
  }
}

function promotionOf(code: number): Member['promotion'] {
  if (code === 0) return null;
  const kind = kindOf(code);
  if (kind === 'learner') throw new BytesError('nobody is promoted to a learner');
  return kind;
}
