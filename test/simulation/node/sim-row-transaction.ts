import type { Random } from '../../../base/random.ts';
import type { RowPage } from '../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { CompareError } from '../../../mysql-bridge/consistency/repair/compare-error.ts';
import type { RowTransaction } from '../../../mysql-bridge/consistency/row-repair/row-transaction.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { MysqldHost } from './mysqld-host.ts';

/** Slow statements let outages strike in the middle of a repair. */
const statementMsMax = 900;

/** The transaction of a repair of the one row that a server can lose; see `DataFlaws`. */
export class SimRowTransaction implements RowTransaction {
  progress = 0;
  readonly #process: SimProcess;
  readonly #mysqld: MysqldHost;
  readonly #life: SimProcess | null;
  readonly #random: Random;
  #rows = 0;
  #isClosed = false;

  constructor(process: SimProcess, mysqld: MysqldHost) {
    this.#process = process;
    this.#mysqld = mysqld;
    this.#life = mysqld.process;
    this.#random = process.simulation.random(`row repair ${mysqld.name}`);
  }

  async begin(): Promise<void> {
    await this.#statement();
  }

  async delete(): Promise<number> {
    await this.#statement();
    return this.#mysqld.flaws.lacksRow ? 0 : 1;
  }

  async insert(_: unknown, { rows }: RowPage): Promise<void> {
    await this.#statement();
    this.#rows += rows.length;
  }

  async checksum(): Promise<string> {
    await this.#statement();
    return String(this.#rows);
  }

  async prepare(): Promise<void> {
    await this.#statement();
  }

  /** The server carries out a COMMIT that it has received, whatever becomes of the connection. */
  async commit(): Promise<void> {
    this.#expectOpen();
    const ms = this.#random.below(1, statementMsMax);
    let isCommitted = false;
    this.#process.simulation.after(1000 * ms, () => {
      isCommitted = this.#apply();
    });
    await this.#process.clock.delay(ms + 1);
    if (!isCommitted) throw new CompareError('moment', 'the server has not committed');
    this.#expectOpen();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return Promise.resolve();
  }

  #apply(): boolean {
    const mysqld = this.#mysqld;
    const { simulation } = this.#process;
    const settings = mysqld.process === this.#life ? mysqld.program?.settings : undefined;
    if (!settings || settings.superReadOnly) return false;
    simulation.check(settings.readOnly, 'G11', () => `${mysqld.name} is repaired as a primary`);
    simulation.check(this.#rows === 1, 'G11', () => `a repair deletes the row of ${mysqld.name}`);
    mysqld.flaws = { ...mysqld.flaws, lacksRow: false };
    mysqld.rowRepairs += 1;
    return true;
  }

  async #statement(): Promise<void> {
    await this.#process.clock.delay(this.#random.below(1, statementMsMax));
    this.progress += 1;
    this.#expectOpen();
  }

  #expectOpen(): void {
    if (this.#isClosed || this.#mysqld.process !== this.#life)
      throw new CompareError('moment', 'the connection to its server was lost');
  }
}
