import { createServer } from 'node:net';

/**
 * The start of the port range for tests. It is below the ephemeral range, so that no outgoing
 * connection takes a port while its owner restarts.
 */
const lowest = 4_000;
const portsPerWorker = 125;
const workersMax = 8;
/** The ports of this range that `fetch` and browsers refuse to connect to. */
const blocked: readonly number[] = [4045, 4190, 5060, 5061];

/** Each vitest worker has its own ports, so concurrent tests never probe the same one. */
const worker = Number(process.env['VITEST_POOL_ID'] ?? 0) % workersMax;
let taken = Math.floor(Math.random() * portsPerWorker);

/** Returns a free loopback port. A port is reused only after all others have been returned. */
export async function lowPort(): Promise<number> {
  for (let attempt = 0; attempt < portsPerWorker; attempt += 1) {
    taken = (taken + 1) % portsPerWorker;
    const port = lowest + worker * portsPerWorker + taken;
    if (!blocked.includes(port) && (await isFree(port))) return port;
  }
  throw new Error('no free port found');
}

export async function lowPorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await lowPort());
  return ports;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ host: '127.0.0.1', port }, () => server.close(() => resolve(true)));
  });
}

/** A base port for one node, which uses the ports from `base + 101` to `base + 110`. */
export async function freeBasePort(): Promise<number> {
  const free: number[] = [];
  for (;;) {
    const last = await lowPort();
    free.push(last);
    if (free.at(-10) === last - 9) return last - 110;
  }
}
