import { fileURLToPath } from 'node:url';
import { type ServiceDefinition as ServedDefinition, status } from '@grpc/grpc-js';
import { loadSync, type PackageDefinition, type ServiceDefinition } from '@grpc/proto-loader';
import { assert } from '../../../base/assert.ts';
import type { ChangeBatch } from '../batcher.ts';
import { readRecordLines } from '../debezium/record-lines.ts';
import type { ChangesErrorCode } from '../errors.ts';
import { encodeBatch } from './batch-message.ts';

// The public contract of the service: `binraft.proto`, and the gRPC status of each error.

export const changesService = 'binraft.v1.Changes';
export const clusterService = 'binraft.v1.Cluster';

export interface FollowRequest {
  readonly after: string;
  readonly copy: boolean;
  readonly tables: readonly string[];
  readonly name: string;
  readonly endWhenCaughtUp: boolean;
  readonly maxMessageBytes: number;
  readonly groupRows: boolean;
  readonly withSchema: boolean;
  readonly keepGoing: boolean;
}

export const statusOfError: Readonly<Record<ChangesErrorCode, status>> = {
  CHANGES_ACCESS_DENIED: status.UNAUTHENTICATED,
  CHANGES_BAD_REQUEST: status.INVALID_ARGUMENT,
  CHANGES_COPY_FAILED: status.ABORTED,
  CHANGES_CURSOR_EXPIRED: status.OUT_OF_RANGE,
  CHANGES_CURSOR_UNKNOWN: status.OUT_OF_RANGE,
  CHANGES_NAME_TAKEN: status.ALREADY_EXISTS,
  CHANGES_NOT_CONFIRMED: status.ABORTED,
  CHANGES_NOT_DECODABLE: status.FAILED_PRECONDITION,
  CHANGES_ROWS_REMOVED: status.FAILED_PRECONDITION,
  CHANGES_TOO_LARGE: status.FAILED_PRECONDITION,
  CHANGES_TOO_MANY: status.RESOURCE_EXHAUSTED,
  CHANGES_UNAVAILABLE: status.UNAVAILABLE,
};

/** Loads `binraft.proto` with field names in camel case, as the handlers use them. */
export function loadContract(): PackageDefinition {
  return loadSync(pathOf('binraft.proto'), { defaults: true, longs: Number });
}

/** The service Changes, whose handlers write each `ChangeBatch` as it is. */
export function changesDefinition(contract: PackageDefinition): ServedDefinition {
  const { Follow: follow, FollowDebezium: debezium } = contract[
    changesService
  ] as ServiceDefinition;
  assert(follow !== undefined && debezium !== undefined, 'binraft.proto has both calls');
  const encodeRecords = ({ lines, cursor, warnings }: ChangeBatch): Buffer =>
    debezium.responseSerialize({ records: readRecordLines(lines), cursor, warnings });
  return {
    Follow: { ...follow, responseSerialize: encodeBatch },
    FollowDebezium: { ...debezium, responseSerialize: encodeRecords },
  };
}

/** Loads the definitions for reflection: with the original field names, and the health service. */
export function loadReflected(): PackageDefinition {
  return loadSync(['binraft.proto', 'health.proto'].map(pathOf), { keepCase: true });
}

/** In a package this file lies below `dist`, and the .proto files are in `changes`. */
function pathOf(name: string): string {
  const directory = import.meta.url.endsWith('.ts') ? '..' : '../../../../changes';
  return fileURLToPath(new URL(`${directory}/${name}`, import.meta.url));
}
