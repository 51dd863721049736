/**
 * When a driver notices that its session has ended between two commands. A `watchful` driver reads
 * its idle connections, so its pool drops the connection and the application sees no error. A
 * `blind` driver notices only at its next command, and cannot tell whether that was executed.
 */
export type CloseDetection = 'watchful' | 'blind' | 'unknown';

/** The values of `_client_name` that watchful drivers send. */
const watchful: ReadonlySet<string> = new Set([
  'Node-MySQL-2',
  'MariaDB connector/Node',
  'Go-MySQL-Driver',
]);

export function closeDetectionOf(
  attributes: readonly (readonly [name: string, value: string])[],
): CloseDetection {
  const name = attributes.find(([key]) => key === '_client_name')?.[1];
  if (name === undefined) return 'unknown';
  return watchful.has(name) ? 'watchful' : 'blind';
}
