import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';

/**
 * Two methods of etcd's API. binraft's benchmark members serve them too, so that an identical
 * client drives both systems. Messages are passed as raw bytes.
 */
const put: MethodDefinition<Uint8Array, Uint8Array> = {
  path: '/etcdserverpb.KV/Put',
  requestStream: false,
  responseStream: false,
  requestSerialize: asBuffer,
  requestDeserialize: asBytes,
  responseSerialize: asBuffer,
  responseDeserialize: asBytes,
};

const status: MethodDefinition<Uint8Array, Uint8Array> = {
  ...put,
  path: '/etcdserverpb.Maintenance/Status',
};

/** Only binraft has this method. The leader appends generated entries before a measurement. */
const fill: MethodDefinition<Uint8Array, Uint8Array> = {
  ...put,
  path: '/binraft.bench.Member/Fill',
};

export const putService: {
  readonly put: typeof put;
  readonly status: typeof status;
  readonly fill: typeof fill;
} & ServiceDefinition = { put, status, fill };

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function asBytes(buffer: Buffer): Uint8Array {
  return buffer;
}
