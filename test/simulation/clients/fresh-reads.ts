import { type App, type Fate, fateOfRead, fateOfWrite } from './app.ts';
import { tables } from './workloads.ts';

/** Every simulated server has this account, with these settings. */
export const limitedAccount = {
  user: 'limited',
  settings: JSON.stringify({ staleMs: 0, running: 1, statementTimeoutMs: 2000, breakerMs: 500 }),
} as const;

const key = 'fresh';

/**
 * C12: a read with `staleMs: 0` on the read-only port sees every write that was acknowledged before
 * it began. Writers add 1 to a counter, so a read must see at least the number of acknowledgements.
 * A write that was refused must not count, so it sees at most the number of the others.
 */
export class FreshReads {
  readonly #onViolation: (text: string) => void;
  #exists = false;
  #acknowledged = 0;
  /** The writes that have begun, less those that have definitely failed. */
  #possible = 0;
  #reads = 0;

  constructor(onViolation: (text: string) => void) {
    this.#onViolation = onViolation;
  }

  get count(): number {
    return this.#reads;
  }

  async write(app: App): Promise<Fate> {
    if (!this.#exists) return await this.#create(app);
    this.#possible += 1;
    const changes = [{ kind: 'add', key, amount: 1 }] as const;
    const fate = fateOfWrite(await app.query({ kind: 'write', table: tables.schema, changes }));
    if (fate === 'ok') this.#acknowledged += 1;
    if (fate === 'fail') this.#possible -= 1;
    return fate;
  }

  async read(app: App): Promise<Fate> {
    const least = this.#acknowledged;
    const answer = await app.query({ kind: 'read', table: tables.schema, keys: [key] });
    if (answer.kind !== 'rows') return fateOfRead(answer);
    this.#reads += 1;
    const seen = Number(answer.rows[0]?.[1] ?? 0);
    if (seen < least || seen > this.#possible)
      this.#onViolation(`${app.name} read ${seen}, not from ${least} to ${this.#possible}`);
    return 'ok';
  }

  async #create(app: App): Promise<Fate> {
    const changes = [{ kind: 'insert', key, value: '0' }] as const;
    const answer = await app.query({ kind: 'write', table: tables.schema, changes });
    const isDuplicate = answer.kind === 'error' && answer.number === 1062;
    this.#exists ||= answer.kind === 'ok' || isDuplicate;
    return fateOfWrite(answer);
  }
}
