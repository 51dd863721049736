import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { eventually } from '../support/eventually.ts';
import { recoveryMsMax, type Scene } from './scene.ts';
import { logIn } from './sql.ts';
import type { Host } from './systems/system.ts';
import { byKind, type ClientKind, type Outcome, readWriteClients, totalOf } from './verdict.ts';

// The innocent clients, which have nothing to do with the trouble of a day.

const restMs = 100;
const read = 'SELECT n FROM shop.numbers WHERE n = 7';
export const updateSharedRow = 'UPDATE shop.stock SET sold = sold + 1 WHERE id = 1';
/** How long a rival holds the shared row. Three of them keep it locked for half of the time. */
const holdMs = 20;
let lastOrder = 0;

/** A read-write client of each kind at every node, and read-only clients at two replicas. */
export class Clients implements Disposable {
  readonly #all: readonly Client[];

  constructor({ hosts, primary, nearReplica, farReplica }: Scene) {
    // The plain server gets as many clients as three nodes.
    const entries = [primary, nearReplica, farReplica, ...hosts.slice(3)];
    this.#all = [
      ...readWriteClients.flatMap((kind) => entries.map((host) => new Client(kind, host, hosts))),
      ...[nearReplica, farReplica].map((host) => new Client('replica readers', host, hosts)),
    ];
  }

  /** Waits until each client, also an idle one, has begun and completed a piece of work. */
  async allServed({ except }: { readonly except?: ClientKind } = {}): Promise<void> {
    for (const client of this.#all) client.isAwaited = client.kind !== except;
    const areServed = async (): Promise<true | null> =>
      this.#all.every(({ isAwaited }) => !isAwaited) || null;
    await eventually(areServed, 'all clients are served', recoveryMsMax);
  }

  get harm(): Outcome['harm'] {
    return byKind((kind) => totalOf(this.#all.filter((client) => client.kind === kind)));
  }

  /** The ids in `shop.orders` whose commits were acknowledged. */
  get orders(): readonly number[] {
    return this.#all.flatMap(({ orders }) => orders);
  }

  get firstErrors(): readonly string[] {
    return this.#all.flatMap(({ firstError }) => firstError ?? []).sort();
  }

  [Symbol.dispose](): void {
    for (const client of this.#all) client.stop();
  }
}

/** Repeats its work. After an error it connects to the next host, as with a list of hosts. */
class Client {
  readonly kind: ClientKind;
  readonly orders: number[] = [];
  errors = 0;
  firstError: string | null = null;
  isAwaited = false;
  readonly #hosts: readonly Host[];
  #host: Host;
  #session: Connection | null = null;
  #isStopped = false;
  #wasServed = false;
  #longestMs = 0;
  #tryingSinceMs: number | null = null;

  constructor(kind: ClientKind, host: Host, hosts: readonly Host[]) {
    this.kind = kind;
    this.#host = host;
    this.#hosts = hosts;
    void this.#run();
  }

  /** Includes a pause that has not ended. */
  get pauseMs(): number {
    const nowMs = performance.now();
    return Math.max(this.#longestMs, nowMs - (this.#tryingSinceMs ?? nowMs));
  }

  stop(): void {
    this.#isStopped = true;
    this.#hangUp();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      if (this.kind !== 'idle sessions' || this.isAwaited) await this.#attempt();
      if (this.kind !== 'transactions' || this.#session === null) await delay(restMs);
    }
    this.#hangUp();
  }

  async #attempt(): Promise<void> {
    const wasAwaited = this.isAwaited;
    this.#tryingSinceMs ??= performance.now();
    try {
      const { givenUp } = this.#host;
      givenUp?.throwIfAborted();
      await (givenUp === undefined ? this.#work() : unlessAborted(givenUp, this.#work()));
      // The first round is before the trouble, when all clients log in at once.
      if (this.#wasServed) this.#longestMs = this.pauseMs;
      this.#wasServed = true;
      this.#tryingSinceMs = null;
      if (wasAwaited) this.isAwaited = false;
    } catch (thrown) {
      this.errors += 1;
      this.firstError ??= `${new Date().toISOString()} ${this.kind} at ${this.#host.id}: ${messageOf(thrown)}`;
      this.#hangUp();
      const next = (this.#hosts.indexOf(this.#host) + 1) % this.#hosts.length;
      this.#host = this.#hosts[next] ?? this.#host;
    }
  }

  #logIn(): Promise<Connection> {
    const port = this.kind === 'replica readers' ? 'readOnly' : 'readWrite';
    return logIn(this.#host, port, { user: 'shop', ssl: { rejectUnauthorized: false } });
  }

  async #work(): Promise<void> {
    this.#session ??= await this.#logIn();
    const session = this.#session;
    if (this.kind === 'writers') this.orders.push(await insertOrder(session));
    else if (this.kind === 'transactions') await this.#transact(session);
    else if (this.kind === 'rivals') await this.#compete(session);
    else await session.query(read);
    if (this.kind === 'logins') {
      this.#session = null;
      await session.end();
    }
  }

  /** This client rests inside its transactions, so one is open whenever trouble begins. */
  async #transact(session: Connection): Promise<void> {
    await session.query('BEGIN');
    const order = await insertOrder(session);
    await delay(restMs);
    if (this.#tryingSinceMs !== null) this.#tryingSinceMs += restMs;
    await session.query('COMMIT');
    this.orders.push(order);
  }

  /** All rivals want the same row, so one that is stuck at any node holds up the others. */
  async #compete(session: Connection): Promise<void> {
    await session.query('BEGIN');
    await session.query(updateSharedRow);
    const order = await insertOrder(session);
    await delay(holdMs);
    await session.query('COMMIT');
    this.orders.push(order);
  }

  #hangUp(): void {
    this.#session?.destroy();
    this.#session = null;
  }
}

async function insertOrder(session: Connection): Promise<number> {
  lastOrder += 1;
  const order = lastOrder;
  await session.query(`INSERT INTO shop.orders VALUES (${order})`);
  return order;
}
