import { ByteReader, concatBytes, fromLatin1, latin1 } from '../../base/bytes.ts';
import {
  Capability,
  CommandCode,
  ResponseHeader,
  wireHeaderBytes,
} from '../../mysql-bridge/formats/protocol/constants.ts';
import type {
  DefinitionQuestion,
  NumberingQuestion,
} from '../../mysql-bridge/formats/protocol/definition-question.ts';
import { isErr, readErr } from '../../mysql-bridge/formats/protocol/err-packet.ts';
import { isOk } from '../../mysql-bridge/formats/protocol/ok-packet.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';

/** The server's response to a statement that the proxy ran in a client's session. */
export interface OwnAnswer {
  /** The response as it came, to be passed to the client if the script says so. */
  readonly bytes: Uint8Array;
  /** MySQL's error number; null on success. */
  readonly error: number | null;
  /** One character for each byte. NULL is the empty text. */
  readonly rows: readonly (readonly string[])[];
  /** The response to SHOW WARNINGS, if later statements of the script clear the warnings. */
  readonly warnings?: OwnAnswer | undefined;
}

/** The node's answer is an error if it objects. */
export type ScriptQuestion =
  Pick<DefinitionQuestion, 'statements'> | Pick<NumberingQuestion, 'numbering'>;

/** A statement, null for the client's command, or a question for the session's node. */
export type ScriptStep = string | null | ScriptQuestion;

/**
 * Statements that a session runs before a client's command, or in its place. A script yields each
 * step, and gets the answer, which the client does not see.
 * It returns what happens next: null sends the client's command, a text is sent in its place, and
 * an answer goes to the client.
 */
export type Script = Generator<ScriptStep, string | OwnAnswer | null, OwnAnswer>;

/** Runs the second script if the first one lets the client's command go on. */
export function inSequence(first: Script | null, second: Script | null): Script | null {
  if (first === null || second === null) return first ?? second;
  return (function* (): Script {
    return (yield* first) ?? (yield* second);
  })();
}

/** A COM_QUERY for a session with these capabilities. `sql` has one character for each byte. */
export function queryPacket(sql: string, capabilities: number): Uint8Array {
  const hasAttributes = (capabilities & Capability.queryAttributes) !== 0;
  const head = [CommandCode.query, ...(hasAttributes ? [0, 1] : [])];
  return encodePacket(concatBytes([new Uint8Array(head), latin1(sql)]), 0);
}

/** Reads a whole response that `ResponseStream` has found well-formed. Only one result is read. */
export function readOwnAnswer(chunks: readonly Uint8Array[], capabilities: number): OwnAnswer {
  const bytes = concatBytes(chunks);
  const payloads = payloadsOf(bytes);
  const [first = new Uint8Array()] = payloads;
  const last = payloads.at(-1) ?? first;
  if (isErr(last)) return { bytes, error: readErr(last).number, rows: [] };
  if (isOk(first)) return { bytes, error: null, rows: [] };
  const columns = Number(new ByteReader(first).lengthEncodedInteger());
  const hasEof = (capabilities & Capability.deprecateEof) === 0;
  const rest = payloads.slice(1 + columns + (hasEof ? 1 : 0));
  const end = rest.findIndex(([header]) => header === ResponseHeader.eof);
  return { bytes, error: null, rows: rest.slice(0, end).map(valuesOf) };
}

export function payloadsOf(bytes: Uint8Array): Uint8Array[] {
  const reader = new ByteReader(bytes);
  const payloads: Uint8Array[] = [];
  while (reader.left >= wireHeaderBytes) payloads.push(reader.bytes(reader.u32() & 0xff_ffff));
  return payloads;
}

function valuesOf(row: Uint8Array): string[] {
  const reader = new ByteReader(row);
  const values: string[] = [];
  while (reader.left > 0)
    values.push(fromLatin1(reader.bytes(Number(reader.lengthEncodedInteger() ?? 0))));
  return values;
}
