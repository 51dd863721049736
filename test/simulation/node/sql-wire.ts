import { ByteWriter, concatBytes, fromUtf8, utf8 } from '../../../base/bytes.ts';
import {
  textColumn,
  writeColumnDefinition,
} from '../../../mysql-bridge/formats/protocol/column-definition.ts';
import {
  Capability,
  CommandCode,
  ServerStatus,
} from '../../../mysql-bridge/formats/protocol/constants.ts';
import { writeErr } from '../../../mysql-bridge/formats/protocol/err-packet.ts';
import {
  writeGreeting,
  writeHandshakeResponse,
} from '../../../mysql-bridge/formats/protocol/handshake.ts';
import { plainOk, writeOk } from '../../../mysql-bridge/formats/protocol/ok-packet.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { writeTextRow } from '../../../mysql-bridge/formats/protocol/result-set.ts';
import type { SimAnswer, SimStatement } from '../mysql/statements.ts';

// The wire format of simulated clients and servers. It is the real protocol, with each statement as
// JSON, after its first SQL keyword where that matters.

/** Every client and server of a run speaks this. */
export const capabilities: number =
  Capability.protocol41 |
  Capability.secureConnection |
  Capability.pluginAuth |
  Capability.multiStatements |
  Capability.multiResults |
  Capability.deprecateEof;

const authPlugin = 'caching_sha2_password';
const nonce: Uint8Array = new Uint8Array(20).fill(7);

/**
 * One statement of a client. `op` is unique in a run: that none is ever executed twice is checked
 * by it (HAZARDS C9).
 */
export interface ClientStatement {
  readonly op: number;
  readonly statement: SimStatement;
}

export function greetingPacket(connectionId: number): Uint8Array {
  const payload = writeGreeting({
    serverVersion: '9.7.4',
    connectionId,
    nonce,
    capabilities,
    characterSet: 255,
    status: ServerStatus.autocommit,
    authPlugin,
  });
  return encodePacket(payload, 0);
}

export function handshakeResponse(user: string): Uint8Array {
  const payload = writeHandshakeResponse({
    capabilities,
    packetBytesMax: 1 << 24,
    characterSet: 45,
    user,
    authResponse: new Uint8Array(32).fill(3),
    database: null,
    authPlugin,
    attributes: [],
  });
  return encodePacket(payload, 1);
}

/** The keywords by which the proxy recognizes the steps of a transaction. */
const words: Readonly<Partial<Record<SimStatement['kind'], string>>> = {
  read: 'select from',
  scan: 'select from',
  write: 'update',
  begin: 'begin',
  commit: 'commit',
  'set-isolation': 'set isolation',
};

export function readQuery(payload: Uint8Array): ClientStatement {
  const text = fromUtf8(payload.subarray(1));
  return JSON.parse(text.slice(text.indexOf('{')));
}

export function queryPacket(statement: ClientStatement): Uint8Array {
  const { kind } = statement.statement;
  const text = utf8(`${words[kind] ?? ''}${JSON.stringify(statement)}`);
  return encodePacket(concatBytes([Uint8Array.of(CommandCode.query), text]), 0);
}

const rowColumns: readonly Uint8Array[] = ['name', 'value'].map((name) =>
  writeColumnDefinition(textColumn(name)),
);
const valueColumns: readonly Uint8Array[] = rowColumns.slice(1);

/** The packets that answer a statement, numbered from `sequence`. */
export function answerPackets(
  answer: SimAnswer,
  options: { readonly sequence: number; readonly inTransaction: boolean },
): Uint8Array {
  const status = ServerStatus.autocommit | (options.inTransaction ? ServerStatus.inTransaction : 0);
  const payloads = payloadsOf(answer, status);
  return concatBytes(
    payloads.map((payload, position) =>
      encodePacket(payload, (options.sequence + position) & 0xff),
    ),
  );
}

function payloadsOf(answer: SimAnswer, status: number): readonly Uint8Array[] {
  switch (answer.kind) {
    case 'ok': {
      const affectedRows = BigInt(answer.affected);
      return [
        writeOk({ ...plainOk, affectedRows, status, message: answer.gtid ?? '' }, capabilities),
      ];
    }
    case 'error':
      return [writeErr({ number: answer.number, sqlState: 'HY000', message: answer.message })];
    case 'rows':
      return rowsPayloads(rowColumns, answer.rows, status);
    case 'value':
      return rowsPayloads(valueColumns, [[answer.value]], status);
  }
}

function rowsPayloads(
  columns: readonly Uint8Array[],
  rows: readonly (readonly string[])[],
  status: number,
): readonly Uint8Array[] {
  return [
    new ByteWriter(1).lengthEncodedInteger(columns.length).finish(),
    ...columns,
    ...rows.map(writeTextRow),
    writeOk({ ...plainOk, status }, capabilities, { endsResultSet: true }),
  ];
}
