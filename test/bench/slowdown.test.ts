import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { Slowdown } from '../../bench/slowdown/slowdown.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// Only lower bounds of times are asserted, because they hold on a busy machine too.

const testWithCompiler = test.skipIf(spawnSync('cc', ['--version']).status !== 0);

/** Runs a script in a Node.js with the library preloaded, and returns what it printed. */
function run(slowdown: Slowdown, script: string): Promise<string> {
  const [program = '', ...args] = [...slowdown.launcher, process.execPath, '-e', script];
  return text(spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] }).stdout);
}

async function echoServer(): Promise<Server & { readonly port: number }> {
  const server = createServer((socket: Socket) => socket.pipe(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return Object.assign(server, { port: (server.address() as AddressInfo).port });
}

/** Sends the numbers below 50 one by one, and prints how long the echo took and what it was. */
const echoScript = (port: number): string => `
  const socket = require('node:net').connect(${port}, '127.0.0.1', async () => {
    const began = performance.now();
    for (let number = 0; number < 50; number += 1) socket.write(Buffer.of(number));
    const bytes = [];
    for await (const chunk of socket) if (bytes.push(...chunk) === 50) break;
    console.log(JSON.stringify({ ms: performance.now() - began, bytes }));
  });`;

testWithCompiler(
  'bytes to another node arrive late and in order; others are left alone',
  async () => {
    using directory = temporaryDirectory();
    await using node = await echoServer();
    await using client = await echoServer();
    const options = { compiler: ['cc'], directory: directory.path, ports: [node.port] };
    await using slowdown = await Slowdown.prepare(options);
    const profile = { roundTripMs: 200, syncMs: 0 };
    await slowdown.imitate(profile);

    await run(slowdown, echoScript(client.port));
    await expect(slowdown.requireEffect(profile, 1)).rejects.toMatchObject({
      code: 'BENCH_MISCONFIGURED',
    });

    const { ms, bytes } = JSON.parse(await run(slowdown, echoScript(node.port)));
    expect(ms).toBeGreaterThanOrEqual(100);
    expect(bytes).toEqual(Array.from({ length: 50 }, (_, number) => number));
    expect(await slowdown.counts()).toEqual({ sends: 50, syncs: 0 });
  },
);

testWithCompiler('every way to sync takes the least time, and a plain write does not', async () => {
  using directory = temporaryDirectory();
  await using slowdown = await Slowdown.prepare({
    compiler: ['cc'],
    directory: directory.path,
    ports: [],
  });
  await slowdown.imitate({ roundTripMs: 0, syncMs: 20 });

  const ms = await run(
    slowdown,
    `const fs = require('node:fs');
     const path = ${JSON.stringify(`${directory.path}/file`)};
     const parts = [Buffer.of(1), Buffer.of(2)];
     const plain = fs.openSync(path, 'w');
     const synced = fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_DSYNC);
     const began = performance.now();
     for (const fd of [plain, synced])
       for (const position of [null, 0]) {
         fs.writeSync(fd, parts[0], 0, 1, position);
         fs.writevSync(fd, parts, position);
       }
     fs.fsyncSync(plain);
     fs.fdatasyncSync(plain);
     console.log(String(performance.now() - began));`,
  );

  expect(await slowdown.counts()).toEqual({ sends: 0, syncs: 6 });
  expect(Number(ms)).toBeGreaterThanOrEqual(6 * 20);
});
