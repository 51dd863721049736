import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

// A proxy that forwards bytes without parsing them: `pass-through.ts <its port> <server port>`.

async function main(): Promise<void> {
  const [port = 0, server = 0] = process.argv.slice(2).map(Number);
  const proxy = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ host: '127.0.0.1', port: server, noDelay: true });
    pass(client, upstream);
    pass(upstream, client);
  });
  proxy.listen(port, '127.0.0.1');
  await once(proxy, 'listening');
}

function pass(from: Socket, to: Socket): void {
  from.on('data', (bytes) => {
    if (!to.write(bytes)) from.pause();
  });
  to.on('drain', () => from.resume());
  // When either socket closes, for any reason, the other is closed too.
  from.on('error', () => undefined);
  from.on('close', () => to.destroy());
}

await main();
