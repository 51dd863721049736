import type { Socket } from 'node:net';
import { z } from 'zod';
import { dataSourcesSchema } from '../../node/cluster/data-sources.ts';
import { isAccountFile } from '../setup/host-settings.ts';
import { nodeSizesSchema } from '../setup/sizing.ts';

// The messages between two hosts while one joins, as JSON lines over TLS:
//
//   the host that joins                     the host that invites
//   { key }                          ──▶
//                                    ◀──    its settings, without any secret, and a challenge
//   { node, greeting }               ──▶
//                                           dials that member, and must read the challenge
//                                    ◀──    { ports, files }
//   { written }                      ──▶

const refusal = z.object({ refused: z.string() });
const portAnswer = z.object({
  port: z.number(),
  kind: z.enum(['open', 'closed', 'silent']),
  reason: z.string(),
});

export const helloMessage = z.object({ key: z.string() });
/** `greeting` repeats the challenge, which the joining host now serves at each port of `node`. */
export const claimMessage = z.object({ node: z.string(), greeting: z.string() });
export const writtenMessage = z.object({ written: z.literal(true) });

export const settingsMessage = z.object({
  self: z.string(),
  settings: z.record(z.string(), z.unknown()),
  programVersion: z.string(),
  mysqlVersion: z.string().nullable(),
  clockMs: z.number(),
  challenge: z.string(),
  /** The sizes that `init` would choose on the inviting host. */
  sizes: nodeSizesSchema,
  /** Absent while the cluster has no primary. */
  dataSources: dataSourcesSchema.optional(),
});
/** `files` maps the allowed file names to base64 content. It is null if a port did not greet. */
export const filesMessage = z.object({
  ports: z.array(portAnswer),
  files: z.record(z.string().refine(isAccountFile), z.string()).nullable(),
});
export type FilesMessage = z.infer<typeof filesMessage>;

const lineLengthMax = 1024 * 1024;

/** Sends and receives JSON lines on a connection. */
export class MessageLine {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  #text = '';

  constructor(socket: Socket, timeoutMs: number) {
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error('no answer in time')));
  }

  /** Changes the timeout for all later messages. */
  waitFor(timeoutMs: number): void {
    this.#socket.setTimeout(timeoutMs);
  }

  send(message: object): void {
    this.#socket.write(`${JSON.stringify(message)}\n`);
  }

  /** Rejects if the other side refuses, closes the connection, or sends another message. */
  async receive<Message>(schema: z.ZodType<Message>): Promise<Message> {
    const received: unknown = JSON.parse(await this.#line());
    const refused = refusal.safeParse(received);
    if (refused.success) throw new RefusedError(refused.data.refused);
    return schema.parse(received);
  }

  async #line(): Promise<string> {
    for (;;) {
      const end = this.#text.indexOf('\n');
      if (end >= 0) {
        const line = this.#text.slice(0, end);
        this.#text = this.#text.slice(end + 1);
        return line;
      }
      if (this.#text.length > lineLengthMax) throw new Error('a message is too long');
      const { value, done } = await this.#chunks.next();
      if (done === true) throw new Error('the other side hung up');
      this.#text += value.toString('utf8');
    }
  }
}

/** The other host refused; the message is its reason. */
export class RefusedError extends Error {
  override readonly name = 'RefusedError';
}
