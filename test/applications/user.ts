import { messageOf } from '../../base/errors.ts';
import { eventually, lastResortMs } from '../support/eventually.ts';
import type { Installation } from './application.ts';

/** Writes to an application without a pause, and reads each write back. */
export class User {
  readonly name: string;
  readonly acknowledged: string[] = [];
  readonly #installation: Installation;
  readonly #shownErrors: string[] = [];
  readonly #working: Promise<void>;
  #isStopped = false;

  constructor(name: string, installation: Installation) {
    this.name = name;
    this.#installation = installation;
    this.#working = this.#work();
  }

  /** All errors that the application has shown or logged. */
  errors(): readonly string[] {
    return [...this.#shownErrors, ...this.#installation.loggedErrors()];
  }

  /** Waits until the application has acknowledged `count` more writes. */
  async writes(count: number): Promise<void> {
    const goal = this.acknowledged.length + count;
    const hasWritten = async (): Promise<true | null> => this.acknowledged.length >= goal || null;
    // A write that was interrupted may use up one timeout by itself.
    await eventually(hasWritten, 'writes succeed', 2 * lastResortMs).catch(() => {
      throw new Error(`${this.name} does not write:\n${this.errors().slice(-3).join('\n')}`);
    });
  }

  /** Returns the acknowledged writes that are missing. */
  async stop(): Promise<readonly string[]> {
    this.#isStopped = true;
    await this.#working;
    const lost: string[] = [];
    for (const text of this.acknowledged)
      if (!(await this.#installation.has(text))) lost.push(text);
    return lost;
  }

  async #work(): Promise<void> {
    for (let count = 0; !this.#isStopped; count += 1) {
      const text = `Note${String(count).padStart(6, '0')}`;
      try {
        await this.#installation.write(text);
        this.acknowledged.push(text);
        if (!(await this.#installation.has(text))) this.#shownErrors.push(`${text} is not found`);
      } catch (thrown) {
        this.#shownErrors.push(messageOf(thrown));
      }
    }
  }
}
