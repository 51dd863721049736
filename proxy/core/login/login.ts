import { concatBytes } from '../../../base/bytes.ts';
import {
  Capability,
  ResponseHeader,
  wireHeaderBytes,
} from '../../../mysql-bridge/formats/protocol/constants.ts';
import { MalformedPacketError } from '../../../mysql-bridge/formats/protocol/errors.ts';
import {
  filterGreetingCapabilities,
  filterResponseCapabilities,
  type HandshakeResponse,
  readGreeting,
  readGreetingAnswer,
} from '../../../mysql-bridge/formats/protocol/handshake.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import type { ClientErrorCode } from '../client-error.ts';
import { type Run, WireCutter } from '../wire/wire-cutter.ts';

/**
 * These capabilities are masked between client and server. TLS and compression would hide the
 * packets, and without column definitions the first byte of a result could look like an OK.
 */
const hiddenCapabilities =
  Capability.ssl |
  Capability.compress |
  Capability.zstdCompression |
  Capability.optionalResultSetMetadata;

const passedCapabilities: number = ~hiddenCapabilities >>> 0;

/** The server's first packet, as it is passed to the client. */
export type PassedGreeting =
  | {
      readonly kind: 'offered';
      readonly packet: Uint8Array;
      readonly sequence: number;
      readonly capabilities: number;
      readonly connectionId: number;
      readonly serverCollation: number;
      /** 80411 for MySQL 8.4.11. */
      readonly serverVersion: number;
    }
  /** An ERR in place of the greeting. */
  | { readonly kind: 'refused'; readonly packet: Uint8Array; readonly sequence: number }
  | { readonly kind: 'malformed'; readonly reason: string };

/** The client's handshake response, as it is passed to the server. */
export type LoginAnswer =
  | {
      readonly kind: 'answered';
      readonly payload: Uint8Array;
      readonly capabilities: number;
      readonly attributes: HandshakeResponse['attributes'];
      /** The client claims to have TLS. This is trusted only if the client is another node. */
      readonly claimedTls: boolean;
    }
  | { readonly kind: 'refused'; readonly code: ClientErrorCode };

/**
 * Reads and filters a handshake response. `forwardsTls` keeps the client's TLS flag. `added` has
 * the capabilities that the proxy requests for itself.
 */
export function readAnswer(payload: Uint8Array, forwardsTls = false, added = 0): LoginAnswer {
  return orMalformed<LoginAnswer>(
    () => {
      const answer = readGreetingAnswer(payload);
      if (answer.kind === 'tls-request') return { kind: 'refused', code: 'PROXY_TLS_NOT_OFFERED' };
      const allowed = forwardsTls ? passedCapabilities | Capability.ssl : passedCapabilities;
      const passed = filterResponseCapabilities(payload, allowed);
      const view = new DataView(passed.buffer, passed.byteOffset);
      view.setUint32(0, view.getUint32(0, true) | added, true);
      return {
        kind: 'answered',
        payload: passed,
        capabilities: answer.response.capabilities & passedCapabilities,
        attributes: answer.response.attributes,
        claimedTls: (answer.response.capabilities & Capability.ssl) !== 0,
      };
    },
    () => ({ kind: 'refused', code: 'PROXY_PACKET_MALFORMED' }),
  );
}

export function orMalformed<Value>(
  decode: () => Value,
  malformed: (reason: string) => Value,
): Value {
  try {
    return decode();
  } catch (thrown) {
    if (!(thrown instanceof MalformedPacketError)) throw thrown;
    return malformed(thrown.message);
  }
}

/** Gathers one small packet, its wire header included, from the runs of a cutter. */
export class PacketGatherer {
  readonly #bytesMax: number;
  #parts: Uint8Array[] = [];
  #length = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** A copy of the wire bytes of the whole packet, or null until it is whole, or `too-large`. */
  add(run: Run): Uint8Array | null | 'too-large' {
    if (run.length > this.#bytesMax) return 'too-large';
    this.#parts.push(run.bytes);
    this.#length += run.bytes.length;
    if (this.#length > this.#bytesMax + wireHeaderBytes) return 'too-large';
    if (!run.isLast) return null;
    // `concatBytes` does not copy a single part, so a small packet would retain the socket's whole
    // chunk.
    const whole = new Uint8Array(concatBytes(this.#parts));
    this.#parts = [];
    this.#length = 0;
    return whole;
  }
}

/** Assembles the server's first packet from chunks. */
export class GreetingReader {
  readonly #cutter = new WireCutter();
  readonly #gatherer: PacketGatherer;

  constructor(bytesMax: number) {
    this.#gatherer = new PacketGatherer(bytesMax);
  }

  /** Returns null until the packet is complete. */
  take(bytes: Uint8Array): PassedGreeting | null {
    this.#cutter.push(bytes);
    for (let run = this.#cutter.next(); run !== null; run = this.#cutter.next()) {
      const packet = this.#gatherer.add(run);
      if (packet === 'too-large') return { kind: 'malformed', reason: 'the greeting is too large' };
      if (packet !== null) return greetingOf(packet, run.sequence);
    }
    return null;
  }
}

function greetingOf(packet: Uint8Array, sequence: number): PassedGreeting {
  const payload = packet.subarray(wireHeaderBytes);
  if (payload[0] === ResponseHeader.err) return { kind: 'refused', packet, sequence };
  return orMalformed<PassedGreeting>(
    () => {
      const { connectionId, capabilities, characterSet, serverVersion } = readGreeting(payload);
      const [major = 0, minor = 0, patch = 0] = serverVersion.split(/\D/, 3).map(Number);
      return {
        kind: 'offered',
        packet: encodePacket(filterGreetingCapabilities(payload, passedCapabilities), sequence),
        sequence,
        capabilities: capabilities & passedCapabilities,
        connectionId,
        serverCollation: characterSet,
        serverVersion: major * 10_000 + minor * 100 + patch,
      };
    },
    (reason) => ({ kind: 'malformed', reason }),
  );
}
