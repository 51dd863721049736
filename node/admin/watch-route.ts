import { PassThrough } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import type { TopologyFeed } from '../cluster/topology-feed.ts';
import { type Handler, refused } from './route.ts';

const watchersMax = 100;
/**
 * A comment this often keeps proxies from closing the stream, and reveals a client that is gone.
 */
const keepAliveMs = 15_000;
/** A client with this much unread is disconnected. It gets the current state when it returns. */
const unreadBytesMax = 256 * 1024;

/** `GET /watch`: the topology now and after each change, as server-sent events. */
export function watchRoute(feed: Pick<TopologyFeed, 'subscribe'>, clock: Clock): Handler {
  let watchers = 0;
  return (_request, reply) => {
    if (watchers >= watchersMax)
      return refused(reply, 503, `${watchersMax} others watch this node; watch another one`);
    watchers += 1;
    const events = new PassThrough();
    const send = (text: string): void => {
      if (events.writableLength > unreadBytesMax) reply.raw.destroy();
      else events.write(text);
    };
    const unsubscribe = feed.subscribe((topology) => send(`data: ${JSON.stringify(topology)}\n\n`));
    const stopKeepAlive = clock.every(keepAliveMs, () => send(':\n\n'));
    reply.raw.once('close', () => {
      watchers -= 1;
      unsubscribe();
      stopKeepAlive();
    });
    // Without these, nginx buffers the events, and so does any proxy that compresses.
    reply.headers({ 'cache-control': 'no-store, no-transform', 'x-accel-buffering': 'no' });
    return reply.type('text/event-stream').send(events);
  };
}
