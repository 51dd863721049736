import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { scaledDeadline } from '../../base/deadline.ts';
import { dialPort, type PortAnswer } from '../../base/dial-port.ts';

// A host without a node answers on the node's ports, so that another host can test that it reaches
// them.

const dialTimeoutMs = scaledDeadline(3000);
const greetingLengthMax = 100;

/** Listens on several ports, and sends one line to each connection, until it is disposed of. */
export class PortGreeter implements AsyncDisposable {
  readonly #servers: Server[] = [];

  static async open(
    at: { readonly host: string; readonly ports: readonly number[] },
    greeting: string,
  ): Promise<PortGreeter> {
    const greeter = new PortGreeter();
    try {
      for (const port of at.ports) await greeter.#listen({ host: at.host, port }, greeting);
    } catch (thrown) {
      await greeter[Symbol.asyncDispose]();
      throw thrown;
    }
    return greeter;
  }

  async #listen(
    at: { readonly host: string; readonly port: number },
    greeting: string,
  ): Promise<void> {
    const server = createServer((socket) => {
      socket.on('error', () => undefined).resume();
      socket.end(greeting, () => socket.destroy());
    });
    server.listen(at);
    await once(server, 'listening');
    this.#servers.push(server);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      this.#servers.map((server) => new Promise((resolve) => server.close(resolve))),
    );
  }
}

/**
 * A port counts as open only if it sends `challenge`, because another host may have the address. A
 * port that sends nothing never counts. Never rejects.
 */
export async function dialGreeter(
  at: { readonly host: string; readonly port: number },
  challenge: string,
): Promise<PortAnswer> {
  const answer = await dialPort(at, dialTimeoutMs);
  if (answer.kind !== 'open') return answer;
  const received = await readGreeting(at).catch(() => '');
  if (received !== '' && received === challenge) return answer;
  return { ...answer, kind: 'closed', reason: 'another program answers there' };
}

async function readGreeting(at: { readonly host: string; readonly port: number }): Promise<string> {
  const socket = connect({ ...at, signal: AbortSignal.timeout(dialTimeoutMs) });
  let received = '';
  for await (const chunk of socket) {
    received += chunk;
    if (received.length > greetingLengthMax) break;
  }
  return received;
}
