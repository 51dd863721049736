import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { lowPort } from '../support/low-port.ts';

export interface CuttingRelay extends Disposable {
  readonly port: number;
  /** Where new connections lead. */
  serverPort: number;
  /** The next request with this text ends its connection. The field is null after that. */
  cut: { readonly text: string; readonly lost: 'request' | 'answer' } | null;
  /** The server learns that a client is gone only when it answers, as after the loss of a host. */
  awaitsAnswers: boolean;
}

/** Passes TCP connections on to a server on this machine. */
export async function startRelay(serverPort: number): Promise<CuttingRelay> {
  const listener = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port: relay.serverPort, noDelay: true });
    let isAnswerLost = false;
    client.on('data', (bytes: Buffer) => {
      const lost = relay.cut !== null && bytes.includes(relay.cut.text) ? relay.cut.lost : null;
      if (lost !== null) relay.cut = null;
      isAnswerLost ||= lost === 'answer';
      if (lost === 'request') server.destroy();
      else server.write(bytes);
    });
    server.on('data', (bytes) =>
      isAnswerLost || client.destroyed ? server.destroy() : client.write(bytes),
    );
    client.on('error', () => undefined).on('close', () => relay.awaitsAnswers || server.destroy());
    server.on('error', () => undefined).on('close', () => client.destroy());
  });
  const relay: CuttingRelay = {
    port: await lowPort(),
    serverPort,
    cut: null,
    awaitsAnswers: false,
    [Symbol.dispose]: () => void listener.close(),
  };
  await once(listener.listen(relay.port, '127.0.0.1'), 'listening');
  return relay;
}
