import type { ConsumerRequest } from '../change-stream.ts';
import { ChangesError } from '../errors.ts';
import type { FollowRequest } from './contract.ts';

// Reads the requests of the two calls that stream changes. Both functions throw
// CHANGES_BAD_REQUEST.

const mebibyte = 1024 * 1024;
const messageBytes = { usual: 4 * mebibyte, min: mebibyte, max: 128 * mebibyte } as const;
/** The space in a message for its warnings and its cursor, which the last event repeats. */
const reservedBytes = 64 * 1024;

export type FollowRequestReader = (request: FollowRequest) => ConsumerRequest;

export function readFollow(request: FollowRequest): ConsumerRequest {
  if (request.withSchema) throw badRequest('with_schema needs the call FollowDebezium');
  return commonFields(request);
}

export function readFollowDebezium(request: FollowRequest): ConsumerRequest {
  if (request.groupRows) throw badRequest('group_rows needs the call Follow');
  return {
    ...commonFields(request),
    debezium: { layout: 'table-key-value', hasSchema: request.withSchema },
  };
}

function commonFields(request: FollowRequest): ConsumerRequest {
  const { usual, min, max } = messageBytes;
  const bytesMax = request.maxMessageBytes || usual;
  if (bytesMax < min || bytesMax > max)
    throw badRequest(`max_message_bytes is ${bytesMax}; allowed: ${min} to ${max}`);
  return {
    cursor: request.after,
    wantsCopy: request.copy,
    tables: request.tables,
    name: request.name,
    endsWhenCaughtUp: request.endWhenCaughtUp,
    eventBytesMax: bytesMax - reservedBytes,
    isGrouped: request.groupRows,
    keepsGoing: request.keepGoing,
  };
}

function badRequest(message: string): ChangesError {
  return new ChangesError('CHANGES_BAD_REQUEST', message);
}
