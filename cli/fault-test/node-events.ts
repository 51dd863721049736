import type { LogEvent } from '../../base/log-events.ts';

export type NodeEventName = LogEvent<'info'> | LogEvent<'warn'>;

/** How often the text of a node's log has this event. */
export function countEvents(log: string, event: NodeEventName): number {
  return log.split(`"event":"${event}"`).length - 1;
}

/** Returns a function that counts the events which a node logs from now on. */
export function watchEvents(
  site: { logOf(id: string): string },
  id: string,
): (event: NodeEventName) => number {
  const { length } = site.logOf(id);
  return (event) => countEvents(site.logOf(id).slice(length), event);
}
