import { connect } from 'node:net';
import { SystemClock } from '../../base/clock.ts';
import { dialOutsideReserve } from '../../base/descriptors.ts';
import { bypassStreams } from '../../base/direct-socket.ts';
import { ownAddresses } from '../../base/own-addresses.ts';
import { LearnedForecast } from '../core/commit-forecast.ts';
import type { SessionWorld } from './session-socket.ts';

const keepAliveMs = 10_000;
const clock = new SystemClock();

/** Real sockets and the operating system's clock. */
export const systemWorld: SessionWorld = {
  monotonicNs: () => process.hrtime.bigint(),
  every: (ms, callback) => clock.every(ms, callback),
  connect: (address) => {
    const socket = dialOutsideReserve(connect({ ...address, noDelay: true }));
    socket.setKeepAlive(true, keepAliveMs);
    bypassStreams(socket);
    return socket;
  },
  ownAddresses,
  whenRead: (callback) => void setImmediate(callback),
  createForecast: () => new LearnedForecast(),
};
