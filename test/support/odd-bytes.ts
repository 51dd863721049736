import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';

// Statements whose text MySQL cannot convert to utf8mb3, the character set of its own tables.

const binaryCharacterSet = 63;
/** One character of these strings is one byte. */
const emoji = Buffer.from('😀').toString('latin1');
const invalidUtf8 = '\xff\xfe\xc3';
const retryMs = 200;

/** Sleeps in a statement with an emoji, invalid UTF-8 and a binary parameter. */
export async function sleepWithOddBytes(session: Connection, seconds: number): Promise<void> {
  // The driver then sends the bytes as they are, while the server takes them for utf8mb4.
  Object.assign(session.config, { charsetNumber: binaryCharacterSet });
  const sql = `DO SLEEP(${seconds}), '${emoji}', _binary'${invalidUtf8}', ?`;
  await session.execute(sql, [Buffer.from(invalidUtf8, 'latin1')]);
}

/** Runs short statements of that kind one after another, and connects again after any error. */
export class OddBytesSession implements AsyncDisposable {
  statements = 0;
  readonly #running: Promise<void>;
  readonly #stopped = Promise.withResolvers<void>();
  #isStopped = false;

  constructor(connect: () => Promise<Connection & AsyncDisposable>) {
    this.#running = this.#run(connect);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    this.#stopped.resolve();
    await this.#running;
  }

  async #run(connect: () => Promise<Connection & AsyncDisposable>): Promise<void> {
    while (!this.#isStopped) {
      const work = this.#use(connect).catch(() => delay(retryMs));
      await Promise.race([work, this.#stopped.promise]);
    }
  }

  async #use(connect: () => Promise<Connection & AsyncDisposable>): Promise<void> {
    await using session = await connect();
    while (!this.#isStopped) {
      await sleepWithOddBytes(session, 0.2);
      this.statements += 1;
    }
  }
}
