import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { SyncedFile } from './synced-file.ts';

/** A follower acknowledges its synced length as a 48-bit big-endian number. */
const lengthBytes = 6;

/**
 * Appends what a leader sends to a file, and answers with the length that is on the disk. Settles
 * when it listens.
 */
export async function followOn(port: number, path: string): Promise<Server> {
  const server = createServer({ noDelay: true }, (leader) => {
    const file = new SyncedFile(path, (length) => {
      const answer = Buffer.allocUnsafe(lengthBytes);
      answer.writeUIntBE(length, 0, lengthBytes);
      leader.write(answer);
    });
    leader.on('data', (bytes: Buffer) => file.append(bytes));
    // A leader that ends before it has read the last answer resets the connection.
    leader.on('error', () => undefined);
  });
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  return server;
}

/**
 * Replicates bytes to the disks of a majority, without terms, votes or a readable log. This is the
 * least work that a leader in Node.js must do: it writes to one file, and to one socket per
 * follower.
 */
export class ByteQuorum implements Disposable {
  /** The synced length of each member, the leader's first. */
  readonly #lengths: number[];
  readonly #followers: readonly Socket[];
  readonly #file: SyncedFile;
  readonly #waiting: { readonly end: number; resolve(): void }[] = [];
  #appended = 0;

  private constructor(followers: readonly Socket[], path: string) {
    this.#followers = followers;
    this.#lengths = [0, ...followers.map(() => 0)];
    this.#file = new SyncedFile(path, (length) => this.#recordLength(0, length));
    for (const [index, follower] of followers.entries()) {
      let rest: Buffer = Buffer.alloc(0);
      follower.on('data', (bytes: Buffer) => {
        rest = rest.length === 0 ? bytes : Buffer.concat([rest, bytes]);
        const whole = rest.length - (rest.length % lengthBytes);
        if (whole === 0) return;
        // Lengths only grow, so only the last one received matters.
        this.#recordLength(index + 1, rest.readUIntBE(whole - lengthBytes, lengthBytes));
        rest = rest.subarray(whole);
      });
    }
  }

  /** Followers must listen already; the leader's own file is at `path`. */
  static async connect(ports: readonly number[], path: string): Promise<ByteQuorum> {
    const followers = ports.map((port) => connect({ host: '127.0.0.1', port, noDelay: true }));
    await Promise.all(followers.map((follower) => once(follower, 'connect')));
    return new ByteQuorum(followers, path);
  }

  /**
   * Settles when these bytes, and all before them, are on the disks of a majority; in the order of
   * the calls.
   */
  append(bytes: Uint8Array): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    for (const follower of this.#followers) follower.write(bytes);
    this.#file.append(bytes);
    this.#appended += bytes.length;
    this.#waiting.push({ end: this.#appended, resolve });
    return promise;
  }

  [Symbol.dispose](): void {
    for (const follower of this.#followers) follower.destroy();
  }

  #recordLength(member: number, length: number): void {
    this.#lengths[member] = length;
    const falling = this.#lengths.toSorted((one, other) => other - one);
    const majority = falling[Math.floor(falling.length / 2)] ?? 0;
    const open = this.#waiting.findIndex(({ end }) => end > majority);
    const reached = this.#waiting.splice(0, open === -1 ? this.#waiting.length : open);
    for (const { resolve } of reached) resolve();
  }
}
