import { crc32 } from '../../base/crc32.ts';
import { OperationalError } from '../../base/errors.ts';

/** The content of a join token. */
export interface InvitationText {
  /** The address at which the inviting host listens. */
  readonly host: string;
  readonly port: number;
  /** The secret that a joining host must present. */
  readonly key: Buffer;
  /** Fingerprint of the inviting host's certificate, checked before the key is sent. */
  readonly fingerprint: Buffer;
}

/** The key and the fingerprint have 128 bits each, too many to guess or to forge. */
export const keyBytes = 16;
const format = 1;
const hostAt = 3 + 2 * keyBytes;
const checksumBytes = 4;

/** Encodes a join token as one word that needs no quoting. Pure. */
export function writeInvitation({ host, port, key, fingerprint }: InvitationText): string {
  const head = Buffer.of(format, port >> 8, port & 0xff);
  const body = Buffer.concat([head, key, fingerprint, Buffer.from(host, 'utf8')]);
  return Buffer.concat([body, checksumOf(body)]).toString('base64url');
}

/** Throws INVITATION_MALFORMED. Pure. */
export function readInvitation(text: string): InvitationText {
  const bytes = Buffer.from(text.trim(), 'base64url');
  const body = bytes.subarray(0, Math.max(0, bytes.length - checksumBytes));
  const isWhole = body.length > hostAt && checksumOf(body).equals(bytes.subarray(body.length));
  if (!isWhole || body[0] !== format) {
    const message = isWhole
      ? 'the join token is from another version of binraft: install the same version on all hosts'
      : 'the join token is incomplete or damaged: copy it again from the output of `binraft init` or `binraft invite`';
    throw new OperationalError('INVITATION_MALFORMED', message);
  }
  return {
    host: body.subarray(hostAt).toString('utf8'),
    port: body.readUInt16BE(1),
    key: body.subarray(3, 3 + keyBytes),
    fingerprint: body.subarray(3 + keyBytes, hostAt),
  };
}

function checksumOf(body: Buffer): Buffer {
  const bytes = Buffer.alloc(checksumBytes);
  bytes.writeUInt32BE(crc32(body));
  return bytes;
}
