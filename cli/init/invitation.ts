import { createHash, randomBytes, randomUUID, timingSafeEqual, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createServer, type Server } from 'node:tls';
import type { z } from 'zod';
import { SystemClock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { PendingLogins } from '../../base/pending-logins.ts';
import { authorityCertificate, newAuthority, pemOf } from '../../base/x509.ts';
import { peerPorts } from '../../node/admin/reach-route.ts';
import type { MemberConfig } from '../../node/config/config-schema.ts';
import { dialGreeter } from './greeting.ts';
import {
  claimMessage,
  type FilesMessage,
  helloMessage,
  MessageLine,
  type settingsMessage,
  writtenMessage,
} from './invitation-messages.ts';
import { keyBytes, writeInvitation } from './invitation-text.ts';

/** The hosts that are invited ("guests"), and the settings and secrets that they get. */
export interface InvitationOptions {
  /** The members that may join, each once. */
  readonly guests: readonly MemberConfig[];
  /** Sent to anybody who has the join token. It holds no secrets. */
  readonly welcome: () => Omit<z.infer<typeof settingsMessage>, 'challenge'>;
  /** The secrets by file name, sent only to a guest that answers at its member's address. */
  readonly files: ReadonlyMap<string, Buffer>;
  /** Called before the secrets leave, whether or not the guest joins afterwards. */
  readonly onSecretsSent: (id: string, address: string) => void;
  readonly onJoined: (id: string) => void;
  /** Called when a connection ends without a join. */
  readonly onRefused: (address: string, reason: string) => void;
}

/** A connection without the token may occupy a slot only this long. */
const keyTimeoutMs = scaledDeadline(10_000);
/** Long enough for a guest to check its host between two messages. */
const messageTimeoutMs = scaledDeadline(120_000);

/**
 * Waits for hosts that present the key of one join token. The key and the certificate exist only in
 * this process, so the token is invalid once it ends.
 */
export class Invitation implements AsyncDisposable {
  readonly #options: InvitationOptions;
  readonly #key = randomBytes(keyBytes);
  readonly #joined = new Set<string>();
  readonly #sockets = new Set<Socket>();
  readonly #pending = new PendingLogins(new SystemClock(), { deadlineMs: keyTimeoutMs });
  readonly #server: Server;
  readonly #fingerprint: Buffer;

  private constructor(options: InvitationOptions) {
    this.#options = options;
    const self = newAuthority('invitation');
    const cert = authorityCertificate(self);
    this.#fingerprint = fingerprintOf(new X509Certificate(cert).raw);
    const key = pemOf(self.privateKey);
    this.#server = createServer({ cert, key, minVersion: 'TLSv1.3' }, (socket) => {
      void this.#serve(socket);
    });
    this.#server.on('connection', (socket: Socket) => this.#pending.add(socket));
  }

  static async open(
    at: { readonly host: string; readonly port: number },
    options: InvitationOptions,
  ): Promise<Invitation> {
    const invitation = new Invitation(options);
    invitation.#server.listen(at);
    await once(invitation.#server, 'listening');
    return invitation;
  }

  /** The join token for guests that reach this host at that address. */
  textFor(at: { readonly host: string; readonly port: number }): string {
    return writeInvitation({ ...at, key: this.#key, fingerprint: this.#fingerprint });
  }

  async #serve(socket: Socket): Promise<void> {
    const address = socket.remoteAddress ?? 'somebody';
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    socket.on('error', () => undefined);
    const line = new MessageLine(socket, keyTimeoutMs);
    try {
      await this.#checkKey(line);
      this.#pending.loggedIn(socket);
      await this.#admit(line, address);
    } catch (thrown) {
      const reason = messageOf(thrown);
      line.send({ refused: reason });
      this.#options.onRefused(address, reason);
    } finally {
      socket.end();
    }
  }

  async #checkKey(line: MessageLine): Promise<void> {
    const { key } = await line.receive(helloMessage);
    const shown = Buffer.from(key, 'base64url');
    if (shown.length !== keyBytes || !timingSafeEqual(shown, this.#key))
      throw new Error('the join token is from an earlier invitation: use the newest one');
  }

  async #admit(line: MessageLine, address: string): Promise<void> {
    const { guests, welcome, files, onSecretsSent, onJoined } = this.#options;
    line.waitFor(messageTimeoutMs);
    // If the guest chose the challenge, it could choose a text that the member's ports send anyway.
    const challenge = randomUUID();
    line.send({ ...welcome(), challenge });

    const { node, greeting } = await line.receive(claimMessage);
    const guest = guests.find(({ id }) => id === node);
    if (guest === undefined) throw new Error(`${node} is not invited`);
    if (this.#joined.has(node)) throw new Error(`${node} has joined already`);
    if (greeting !== challenge)
      throw new Error(`the challenge was not repeated: upgrade binraft on ${node}, and join again`);
    // Secrets go to nobody but the host that has the address of this member.
    const ports = await Promise.all(
      peerPorts(guest).map((port) => dialGreeter({ host: guest.host, port }, challenge)),
    );
    const isThere = ports.every(({ kind }) => kind === 'open');
    const named = [...files].map(([name, content]) => [name, content.toString('base64')] as const);
    const answer: FilesMessage = { ports, files: isThere ? Object.fromEntries(named) : null };
    if (isThere) onSecretsSent(node, address);
    line.send(answer);
    if (!isThere) throw new Error(`${node} is not reachable at ${guest.host}`);

    await line.receive(writtenMessage);
    this.#joined.add(node);
    onJoined(node);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroySoon();
    this.#pending.closeAll();
    await closed;
  }
}

/** The certificate's fingerprint, shortened to its length in the join token. */
export function fingerprintOf(certificate: Buffer): Buffer {
  return createHash('sha256').update(certificate).digest().subarray(0, keyBytes);
}
