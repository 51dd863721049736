import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import type { Terminal } from '../text/terminal.ts';
import type { ClusterSession } from './cluster-session.ts';
import { ChangeReader, type OldPlace, type OldTransaction } from './core/change-reader.ts';
import type { DumpJudge, ImportStep } from './core/judge.ts';
import { clientOptions, clientProgram, readDump, runClient } from './dump-source.ts';
import { ImportError } from './errors.ts';
import type { ImportNotes } from './import-notes.ts';
import type { OldServer } from './old-server.ts';

export interface FollowOptions {
  readonly server: OldServer;
  readonly installation: MySqlInstallation;
  readonly judge: DumpJudge;
  readonly session: ClusterSession;
  readonly notes: ImportNotes;
  readonly from: OldPlace;
  readonly clock: Clock;
  readonly terminal: Terminal;
}

const pauseMs = 200;
const lagEveryMs = 10_000;
/** Applications are away for about as long as the last changes take. */
const nearMs = 5000;
/** Transactions of the old server go together into one, as each waits for the quorum. */
const stepsMax = 200;
const bytesMax = 4 * 1024 * 1024;

/**
 * Brings what the old server does after the copy, until it takes no more writes and everything is
 * in the cluster.
 */
export async function followServer(options: FollowOptions): Promise<void> {
  const { server, clock, terminal, from, notes } = options;
  const changes = new ChangeReader(options.judge, from);
  const showLag = lagDisplay(options, changes);
  let isNear = false;
  for (;;) {
    // In this order: what was committed before it became read-only is in its binlog then.
    const isReadOnly = await server.isReadOnly();
    const end = await server.binlogPlace();
    const began = clock.monotonicMs();
    const isBehind = !isSame(changes.place, end);
    if (isBehind) await bringChanges(options, changes, showLag);
    changes.reach(end);
    if (isBehind) await notes.notePlace(changes.place);
    if (isReadOnly) return;
    await showLag();
    // Who writes all the time is never reached, but soon after the last write.
    if (!isNear && clock.monotonicMs() - began < nearMs) {
      isNear = true;
      terminal.line(howToSwitch(server));
    }
    if (!isBehind) await clock.delay(pauseMs);
  }
}

/** Says now and then how far the cluster is behind, if that has changed. */
function lagDisplay(
  { server, clock, terminal }: FollowOptions,
  changes: ChangeReader,
): () => Promise<void> {
  let dueMs = 0;
  let shown = '';
  return async () => {
    if (clock.monotonicMs() < dueMs) return;
    dueMs = clock.monotonicMs() + lagEveryMs;
    const bytes = await server.bytesBehind(changes.place);
    const text = `following: ${(bytes / 1e6).toFixed(1)} MB of its binlog behind`;
    if (text !== shown) terminal.line(text);
    shown = text;
  };
}

function howToSwitch({ name }: OldServer): string {
  return `The cluster follows within seconds. To move, stop writing there: SET GLOBAL super_read_only = ON at ${name}`;
}

function isSame(left: OldPlace, right: OldPlace): boolean {
  return left.file === right.file && left.position === right.position;
}

/** All that the binlog has behind the place that the reader came to. */
async function bringChanges(
  options: FollowOptions,
  changes: ChangeReader,
  showLag: () => Promise<void>,
): Promise<void> {
  const batch = new ChangeBatch(options, changes);
  for await (const { parts } of readDump(readBinlog(options, changes.place))) {
    for (const part of parts) await batch.add(changes.read(part));
    await showLag();
  }
  await batch.send();
}

class ChangeBatch {
  readonly #session: ClusterSession;
  readonly #notes: ImportNotes;
  readonly #changes: ChangeReader;
  /** Behind the last of `#steps`. */
  #place: OldPlace;
  #steps: ImportStep[] = [];
  #bytes = 0;

  constructor({ session, notes }: FollowOptions, changes: ChangeReader) {
    this.#session = session;
    this.#notes = notes;
    this.#changes = changes;
    this.#place = changes.place;
  }

  async add(transaction: OldTransaction | null): Promise<void> {
    if (transaction === null) return;
    const { steps, place } = transaction;
    const [first] = steps;
    if (first?.kind === 'definition') {
      await this.send();
      await this.#notes.notePlace(null);
      await this.#carryOut(first, () => this.#session.define(first));
      return;
    }
    this.#place = place;
    for (const step of steps) this.#steps.push(step);
    this.#bytes += steps.reduce((sum, { sql }) => sum + sql.length, 0);
    if (this.#steps.length >= stepsMax || this.#bytes >= bytesMax) await this.send();
  }

  async send(): Promise<void> {
    const steps = this.#steps;
    this.#steps = [];
    this.#bytes = 0;
    const [first] = steps;
    if (first === undefined) return;
    await this.#session.greet([
      "SET ROLE 'binraft-import'",
      this.#changes.format,
      // The head of a binlog leaves it to the next event, as on a replica.
      "SET SESSION gtid_next = 'AUTOMATIC'",
    ]);
    await this.#carryOut(first, () =>
      this.#session.load(steps, this.#notes.noteOfChanges(this.#place)),
    );
  }

  async #carryOut(step: ImportStep, act: () => Promise<unknown>): Promise<void> {
    try {
      await act();
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      await this.#notes.spoil();
      const message = `the cluster cannot follow a change of ${step.what}: ${messageOf(thrown)}`;
      throw new ImportError('IMPORT_INCOMPLETE', message, thrown);
    }
  }
}

/** What `mysqlbinlog` prints, to the end that the binlog has now. */
function readBinlog(
  { server, installation }: FollowOptions,
  { file, position }: OldPlace,
): AsyncGenerator<Uint8Array> {
  return runClient(server, (settings) => [
    ...[...clientProgram(installation, 'mysqlbinlog'), `--defaults-file=${settings}`],
    ...[...clientOptions(installation), '--read-from-remote-server', '--to-last-log'],
    ...['--skip-gtids', `--start-position=${position}`, file],
  ]);
}
