import { ByteReader, BytesError, ByteWriter, concatBytes } from '../../../base/bytes.ts';
import { wireHeaderBytes } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { Run } from './wire-cutter.ts';

// Reads and rewrites the start of the commands that name a prepared statement, in particular
// COM_STMT_EXECUTE. `MySQL: Client/Server Protocol, Prepared Statements`.

const idAt = wireHeaderBytes + 1;
const countIsSent = 0x08;

/** Returns 0, which is not a valid id, if the command is too short. */
export function statementIdOf({ bytes }: Run): number {
  return bytes.length < idAt + 4 ? 0 : viewOf(bytes).getUint32(idAt, true);
}

export function withStatementId(run: Run, id: number): Run {
  if (run.bytes.length < idAt + 4) return run;
  const bytes = new Uint8Array(run.bytes);
  viewOf(bytes).setUint32(idAt, id, true);
  return { ...run, bytes };
}

/** Clients may send the types of the parameters with the first execution only. */
export type SentTypes =
  | { readonly kind: 'sent'; readonly types: Uint8Array }
  /** `flagAt` is the offset of the new-params-bound flag, which the types would follow. */
  | { readonly kind: 'omitted'; readonly flagAt: number }
  | { readonly kind: 'no-parameters' }
  | { readonly kind: 'unreadable' };

/** `hasNames`: the client has the capability for query attributes. `types` is a view on the run. */
export function sentTypesOf(run: Run, parameters: number, hasNames: boolean): SentTypes {
  try {
    const reader = new ByteReader(run.bytes, idAt + 4);
    const flags = reader.u8();
    reader.u32();
    const hasCount = hasNames && (parameters > 0 || (flags & countIsSent) !== 0);
    const count = hasCount ? Number(reader.lengthEncodedInteger()) : parameters;
    if (count === 0) return { kind: 'no-parameters' };
    reader.bytes(Math.ceil(count / 8));
    const flagAt = reader.offset;
    if (reader.u8() === 0) return { kind: 'omitted', flagAt };
    for (let parameter = 0; parameter < count; parameter += 1) {
      reader.u16();
      if (hasNames) reader.lengthEncodedBytes();
    }
    return { kind: 'sent', types: run.bytes.subarray(flagAt + 1, reader.offset) };
  } catch (thrown) {
    if (thrown instanceof BytesError) return { kind: 'unreadable' };
    throw thrown;
  }
}

/**
 * The parameters of an execution as `SampledRead` has them; null if it opens a cursor, or cannot be
 * read. `types` are the latest that the client has sent.
 */
export function standaloneParameters(
  run: Run,
  statement: { readonly parameters: number; readonly types: Uint8Array | null },
  hasNames: boolean,
): Uint8Array | null {
  const { parameters, types } = statement;
  const sent = sentTypesOf(run, parameters, hasNames);
  if (sent.kind === 'unreadable' || ((run.bytes[idAt + 4] ?? 0) & ~countIsSent) !== 0) return null;
  if (sent.kind === 'no-parameters') return Uint8Array.of(0);
  if (types === null) return null;
  const whole = sent.kind === 'omitted' ? withTypes(run, sent.flagAt, types) : run;
  const reader = new ByteReader(whole.bytes, idAt + 9);
  if (hasNames) return reader.rest();
  const writer = new ByteWriter().lengthEncodedInteger(parameters);
  writer.bytes(reader.bytes(Math.ceil(parameters / 8) + 1));
  // Each type gets an empty name.
  for (let parameter = 0; parameter < parameters; parameter += 1) writer.u16(reader.u16()).u8(0);
  return writer.bytes(reader.rest()).finish();
}

/** The command must still fit into one wire packet. */
export function withTypes(run: Run, flagAt: number, types: Uint8Array): Run {
  const length = run.length + types.length;
  const [before, after] = [run.bytes.subarray(0, flagAt), run.bytes.subarray(flagAt + 1)];
  const bytes = concatBytes([before, Uint8Array.of(1), types, after]);
  viewOf(bytes).setUint32(0, length + run.sequence * 2 ** 24, true);
  return { ...run, bytes, length };
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
