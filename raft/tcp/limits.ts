import { scaledDeadline } from '../../base/deadline.ts';

/** The limits of the transport. Their defaults fit those of the Raft core. */
export interface TransportLimits {
  /** Content of one frame of messages: one append with one huge entry must fit. */
  readonly frameBytesMax: number;
  /** Small messages are packed together up to this; a larger message travels alone. */
  readonly batchBytesMax: number;
  /** Messages that wait for one peer. */
  readonly queueMessagesMax: number;
  /**
   * Bytes that wait for one peer; past it appends with entries are dropped, never votes or
   * heartbeats.
   */
  readonly queueBytesMax: number;
  /** The time from connecting to the peer's answer, and from accepting to the peer's hello. */
  readonly handshakeTimeoutMs: number;
  readonly reconnectMsMin: number;
  readonly reconnectMsMax: number;
  /** A connection is closed after a silence of up to twice this time. */
  readonly keepaliveMs: number;
  /** The limit on TCP connections. At most half of them may be waiting for their hello. */
  readonly connectionsMax: number;
  /** The limit on outgoing links to non-members that have connected to this node. */
  readonly strangersMax: number;
  /** The link to a non-member is dropped after this many failed connection attempts in a row. */
  readonly strangerDialsMax: number;
}

export const defaultTransportLimits: TransportLimits = {
  frameBytesMax: 68 * 1024 * 1024,
  batchBytesMax: 1024 * 1024,
  queueMessagesMax: 4096,
  queueBytesMax: 64 * 1024 * 1024,
  handshakeTimeoutMs: scaledDeadline(2000),
  reconnectMsMin: 50,
  reconnectMsMax: 1000,
  keepaliveMs: 2000,
  connectionsMax: 256,
  strangersMax: 32,
  strangerDialsMax: 20,
};

/** Values in one frame: bounds what a small frame can make a decoder allocate. */
export const frameValuesMax = 1_000_000;

export const helloBytesMax = 4096;
