import type { Simulation } from '../kernel/simulation.ts';
import type { Machine } from '../node/machine.ts';
import type { MysqldHost } from '../node/mysqld-host.ts';

const pollUs = 100_000;
/**
 * The time in which a node must detect such a write. It usually takes 200 ms, but probes,
 * statements and log writes may each have to time out first.
 */
const findUsMax = 30_000_000;

/** A server whose data holds what was written without its binlog. */
interface Unlogged {
  readonly machine: Machine;
  readonly program: MysqldHost['program'];
  readonly process: MysqldHost['process'];
  goodUs: number;
}

/**
 * H10: a server that has written without its binlog must soon be marked for rebuild. If MySQL or
 * the node dies before the next poll, the write goes undetected (docs/developing/sql.md), and a
 * simulated operator removes the data. The final comparison with the log (G8) finds any that is
 * left.
 */
export class UnloggedChecker {
  readonly #simulation: Simulation;
  readonly #machineOf: (host: MysqldHost) => Machine | undefined;
  readonly #open: Unlogged[] = [];
  #isExpected = false;
  #found = 0;
  #lost = 0;

  constructor(simulation: Simulation, machineOf: (host: MysqldHost) => Machine | undefined) {
    this.#simulation = simulation;
    this.#machineOf = machineOf;
  }

  get counts(): { readonly 'unlogged found': number; readonly 'unlogged lost': number } {
    return { 'unlogged found': this.#found, 'unlogged lost': this.#lost };
  }

  /** Announces that an administrator is about to write without the binlog. */
  expect(): void {
    this.#isExpected = true;
  }

  /** Returns false if no such write was expected. */
  wrote(host: MysqldHost): boolean {
    const machine = this.#machineOf(host);
    if (!this.#isExpected || machine === undefined) return false;
    const { program, process } = host;
    if (this.#open.every((one) => one.program !== program)) {
      const unlogged = { machine, program, process, goodUs: 0 };
      this.#open.push(unlogged);
      this.#checkLater(unlogged);
    }
    return true;
  }

  #checkLater(unlogged: Unlogged): void {
    this.#simulation.after(pollUs, () => this.#poll(unlogged));
  }

  #poll(unlogged: Unlogged): void {
    const { machine, program, process } = unlogged;
    const { mysqld, node } = machine;
    if (mysqld.program !== program) {
      this.#found += 1;
      return;
    }
    const isSameProcess = mysqld.process === process && process !== null && !process.isDead;
    if (!isSameProcess && !this.#isKnown(machine)) {
      this.#lost += 1;
      this.#simulation.log('operator', `${machine.id} is rebuilt by hand`, 'important');
      node?.process.kill('SIGKILL');
      mysqld.wipe();
      return;
    }
    const isGood =
      isSameProcess && process?.state === 'running' && node?.process.state === 'running';
    unlogged.goodUs = isGood ? unlogged.goodUs + pollUs : 0;
    this.#simulation.check(
      unlogged.goodUs < findUsMax,
      'H10',
      () => `${machine.id} wrote without its binlog and serves on after ${findUsMax / 1000} ms`,
    );
    this.#checkLater(unlogged);
  }

  /** Whether the server is marked for rebuild, on disk or in a running node. */
  #isKnown({ mysqld, node }: Machine): boolean {
    if (mysqld.mark.text !== null) return true;
    const kind = node?.process.isDead === false ? node.bridge?.state.kind : undefined;
    return ['fencing', 'condemning', 'rebuilding'].includes(kind ?? '');
  }
}
