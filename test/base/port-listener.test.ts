import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { dialPort } from '../../base/dial-port.ts';
import { listenHostsOf, PortListener } from '../../base/port-listener.ts';
import { lowPort } from '../support/low-port.ts';

const [own, local] = ['127.0.0.2', '127.0.0.1'];

function newListener() {
  const listener = new PortListener(() => createServer((socket) => socket.destroy()));
  onTestFinished(() => listener.close());
  return listener;
}

async function openHosts(port: number) {
  const answers = await Promise.all([own, local].map((host) => dialPort({ host, port }, 60_000)));
  return [own, local].filter((_, at) => answers[at]?.kind === 'open');
}

test.each([
  [true, [own, local]],
  [false, [own]],
])('with loopback %s, a port is open on %j until it is closed', async (loopback, hosts) => {
  const listener = newListener();
  const port = await listener.open({ host: own, port: await lowPort(), loopback });

  expect(await openHosts(port)).toEqual(hosts);
  await listener.close();
  expect(await openHosts(port)).toEqual([]);
});

test('a port that is taken on one address is opened on none', async () => {
  const port = await newListener().open({ host: local, port: await lowPort() });

  await expect(newListener().open({ host: own, port, loopback: true })).rejects.toThrow(
    'EADDRINUSE',
  );
  expect(await openHosts(port)).toEqual([local]);
});

test('a port that is closed while it opens stays closed', async () => {
  const [listener, port] = [newListener(), await lowPort()];

  await Promise.all([listener.open({ host: own, port, loopback: true }), listener.close()]);

  expect(await openHosts(port)).toEqual([]);
});

test.each(['0.0.0.0', '::', local, 'localhost'])('%s needs no second address', (host) => {
  expect(listenHostsOf({ host, port: 1, loopback: true })).toEqual([host]);
});
