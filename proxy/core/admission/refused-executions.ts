import { ByteReader, BytesError, concatBytes } from '../../../base/bytes.ts';
import {
  CommandCode,
  wireHeaderBytes,
  wirePayloadBytesMax,
} from '../../../mysql-bridge/protocol/constants.ts';
import { encodePacket } from '../../../mysql-bridge/protocol/packet-writer.ts';
import type { ToldError } from '../client-error.ts';
import type { AdmittedResponse } from '../session-types.ts';
import type { Run } from '../wire/wire-cutter.ts';

/** The code, the statement's id, flags, and the number of iterations of COM_STMT_EXECUTE. */
const executeHeadBytes = 10;
/** Its SQLSTATE makes pools drop the connection, with the statement that they may have cached. */
const spoiled: ToldError = {
  code: 'PROXY_NOT_EXECUTED',
  detail:
    'the statement was not executed, because the refusal of an earlier execution has left its parameters in doubt; prepare it again',
};

interface Prepared {
  readonly parameterCount: number;
  readonly hasAttributes: boolean;
  /** The server holds parameters that were sent ahead with COM_STMT_SEND_LONG_DATA. */
  hasLongData: boolean;
  /** The types of parameters that the client has sent and the server has not seen. */
  missedTypes: Uint8Array | null;
  /** An execution would run with other parameters than the client means. */
  isSpoiled: boolean;
}

/** The types in a COM_STMT_EXECUTE, which are null if it relies on those of an earlier one. */
interface SentTypes {
  /** Where the flag that announces them stands in the payload. */
  readonly flagAt: number;
  readonly types: Uint8Array | null;
}

/**
 * Keeps prepared statements right when the server never sees one of their executions. Clients send
 * the types of parameters only once, so the next execution must carry them. Long data stays at the
 * server, where the data of the next execution would be appended to it.
 */
export class RefusedExecutions {
  readonly #statements = new Map<number, Prepared>();
  #isPreparing = false;

  /** A command has been admitted. Returns what goes to the server, or why nothing may. */
  passed(run: Run): Run | ToldError {
    this.#isPreparing = run.code === CommandCode.stmtPrepare;
    if (run.code === CommandCode.resetConnection) this.clear();
    const statement = this.#statementOf(run);
    if (statement === undefined) return run;
    if (run.code === CommandCode.stmtClose) this.#statements.delete(idOf(run));
    if (statement.isSpoiled && run.code === CommandCode.stmtExecute) return spoiled;
    statement.hasLongData = run.code === CommandCode.stmtSendLongData;
    const isLacking = statement.missedTypes !== null && run.code === CommandCode.stmtExecute;
    return isLacking ? withMissedTypes(run, statement) : run;
  }

  refused(run: Run): void {
    this.#isPreparing = false;
    const statement = this.#statementOf(run);
    if (statement === undefined) return;
    const sent = typesIn(run, statement);
    statement.missedTypes = sent?.types ?? statement.missedTypes;
    statement.isSpoiled ||= statement.hasLongData || sent === null;
  }

  answered({ hasAttributes, hasFailed, parameterCount, preparedId }: AdmittedResponse): void {
    if (this.#isPreparing && !hasFailed && parameterCount > 0) {
      const unused = { hasLongData: false, missedTypes: null, isSpoiled: false };
      this.#statements.set(preparedId, { parameterCount, hasAttributes, ...unused });
    }
    this.#isPreparing = false;
  }

  /** The server has dropped all statements of the session. */
  clear(): void {
    this.#statements.clear();
  }

  #statementOf(run: Run): Prepared | undefined {
    const namesOne = run.code >= CommandCode.stmtExecute && run.code <= CommandCode.stmtReset;
    return namesOne ? this.#statements.get(idOf(run)) : undefined;
  }
}

/** 0, which no statement has, if the run is too short. */
function idOf({ bytes }: Run): number {
  const idAt = wireHeaderBytes + 1;
  return bytes.length < idAt + 4 ? 0 : new ByteReader(bytes, idAt).u32();
}

/** Null if the run ends before the types do. */
function typesIn(run: Run, { hasAttributes, parameterCount }: Prepared): SentTypes | null {
  const payload = run.bytes.subarray(wireHeaderBytes);
  try {
    const reader = new ByteReader(payload);
    reader.bytes(executeHeadBytes);
    const count = hasAttributes ? Number(reader.lengthEncodedInteger()) : parameterCount;
    reader.bytes(Math.ceil(count / 8));
    const flagAt = reader.offset;
    if (reader.u8() === 0) return { flagAt, types: null };
    for (let left = count; left > 0; left -= 1) {
      reader.u16();
      if (hasAttributes) reader.lengthEncodedBytes();
    }
    return { flagAt, types: Uint8Array.from(payload.subarray(flagAt + 1, reader.offset)) };
  } catch (thrown) {
    if (thrown instanceof BytesError) return null;
    throw thrown;
  }
}

function withMissedTypes(run: Run, statement: Prepared): Run | ToldError {
  const missed = statement.missedTypes ?? new Uint8Array();
  const sent = typesIn(run, statement);
  const length = run.length + missed.length;
  const canInsert = run.isLast && length < wirePayloadBytesMax;
  statement.missedTypes = null;
  if (sent !== null && sent.types !== null) return run;
  statement.isSpoiled = sent === null || !canInsert;
  if (sent === null || !canInsert) return spoiled;
  const payload = run.bytes.subarray(wireHeaderBytes);
  const [before, after] = [payload.subarray(0, sent.flagAt), payload.subarray(sent.flagAt + 1)];
  const completed = concatBytes([before, Uint8Array.of(1), missed, after]);
  return { ...run, bytes: encodePacket(completed, run.sequence), length };
}
