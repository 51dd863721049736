import protobuf from 'protobufjs';

// The messages of etcd's API (`etcdserver/etcdserverpb/rpc.proto`) that a benchmark of puts needs,
// with only the fields that it uses.

const { root } = protobuf.parse(`
  syntax = "proto3";
  message ResponseHeader { uint64 member_id = 2; int64 revision = 3; uint64 raft_term = 4; }
  message PutRequest { bytes key = 1; bytes value = 2; }
  message PutResponse { ResponseHeader header = 1; }
  message StatusResponse {
    ResponseHeader header = 1;
    uint64 leader = 4;
    uint64 raftIndex = 5;
    uint64 raftTerm = 6;
  }`);
const putRequest = root.lookupType('PutRequest');
const putResponse = root.lookupType('PutResponse');
const statusResponse = root.lookupType('StatusResponse');

/** A member's response to a status request. */
export interface MemberStatus {
  readonly memberId: bigint;
  /** 0 if the member knows no leader. */
  readonly leaderId: bigint;
  readonly term: bigint;
  /** The last committed index. */
  readonly index: bigint;
}

export function encodePut(key: Uint8Array, value: Uint8Array): Uint8Array {
  return putRequest.encode({ key, value }).finish();
}

export function encodePutAnswer(answer: {
  readonly revision: number;
  readonly term: number;
}): Uint8Array {
  const header = { revision: answer.revision, raftTerm: answer.term };
  return putResponse.encode({ header }).finish();
}

export function encodeStatus(status: MemberStatus): Uint8Array {
  const message = statusResponse.fromObject({
    header: { memberId: String(status.memberId) },
    leader: String(status.leaderId),
    raftIndex: String(status.index),
    raftTerm: String(status.term),
  });
  return statusResponse.encode(message).finish();
}

/** Returns null if the bytes are not a status message. */
export function decodeStatus(bytes: Uint8Array): MemberStatus | null {
  try {
    const message = statusResponse.decode(bytes);
    const fields = statusResponse.toObject(message, { longs: String, defaults: true });
    const { header, leader, raftIndex, raftTerm } = fields;
    if (header === null) return null;
    return {
      memberId: BigInt(header.memberId),
      leaderId: BigInt(leader),
      term: BigInt(raftTerm),
      index: BigInt(raftIndex),
    };
  } catch {
    return null;
  }
}
