import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { MySqlInstallation } from '../../mysql-bridge/replication/server/mysql-server.ts';
import type { Terminal } from '../text/terminal.ts';
import type { ClusterSession } from './cluster-session.ts';
import type { ChangePlanner } from './core/change-planner.ts';
import { ChangeReader, type OldPlace, type OldTransaction } from './core/change-reader.ts';
import type { ImportStep } from './core/planner.ts';
import { clientOptions, clientProgram, runClient } from './dump-source.ts';
import { ImportError } from './errors.ts';
import type { ImportRecord } from './import-record.ts';
import { readOutput } from './input/read-statements.ts';
import type { OldServer } from './old-server.ts';

export interface FollowOptions {
  readonly server: OldServer;
  readonly installation: MySqlInstallation;
  readonly planner: ChangePlanner;
  readonly session: ClusterSession;
  readonly record: ImportRecord;
  readonly from: OldPlace;
  readonly clock: Clock;
  readonly terminal: Terminal;
}

const pauseMs = 200;
const lagEveryMs = 10_000;
/** The downtime of applications is about as long as the last round of changes takes. */
const nearMs = 5000;
/** Source transactions are applied in batches, because each commit waits for the quorum. */
const stepsMax = 200;
const bytesMax = 4 * 1024 * 1024;

/**
 * Applies the source's changes after the copy, until the source is read-only and the cluster has
 * caught up.
 */
export async function followServer(options: FollowOptions): Promise<void> {
  const { server, clock, terminal, from, record } = options;
  const changes = new ChangeReader(options.planner, from);
  const showLag = lagDisplay(options, changes);
  let isNear = false;
  for (;;) {
    // The order matters: a server that is read-only has all its commits in its binlog.
    const isReadOnly = await server.isReadOnly();
    const end = await server.binlogPlace();
    const began = clock.monotonicMs();
    const isBehind = !isSame(changes.place, end);
    if (isBehind) await applyChanges(options, changes, showLag);
    changes.reach(end);
    if (isBehind) await record.notePlace(changes.place);
    if (isReadOnly) return;
    await showLag();
    // A busy source is never caught up with, so a short round counts as near enough.
    if (!isNear && clock.monotonicMs() - began < nearMs) {
      isNear = true;
      terminal.line(howToSwitch(server));
    }
    if (!isBehind) await clock.delay(pauseMs);
  }
}

/** Prints the lag at intervals, if it has changed. */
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
  return `The cluster follows within seconds. To cut over, run SET GLOBAL super_read_only = ON at ${name}`;
}

function isSame(left: OldPlace, right: OldPlace): boolean {
  return left.file === right.file && left.position === right.position;
}

/** Applies everything that the binlog has after the reader's position. */
async function applyChanges(
  options: FollowOptions,
  changes: ChangeReader,
  showLag: () => Promise<void>,
): Promise<void> {
  const batch = new ChangeBatch(options, changes);
  for await (const { parts } of readOutput('binlog', readBinlog(options, changes.place))) {
    for (const part of parts) await batch.add(changes.read(part));
    await showLag();
  }
  await batch.send();
}

class ChangeBatch {
  readonly #session: ClusterSession;
  readonly #record: ImportRecord;
  readonly #changes: ChangeReader;
  /** The binlog position after the last of `#steps`. */
  #place: OldPlace;
  #steps: ImportStep[] = [];
  #bytes = 0;

  constructor({ session, record }: FollowOptions, changes: ChangeReader) {
    this.#session = session;
    this.#record = record;
    this.#changes = changes;
    this.#place = changes.place;
  }

  async add(transaction: OldTransaction | null): Promise<void> {
    if (transaction === null) return;
    const { steps, place } = transaction;
    const [first] = steps;
    if (first?.kind === 'definition') {
      await this.send();
      await this.#record.notePlace(null);
      await this.#apply(first, () => this.#session.define(first));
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
    await this.#session.setUp([
      "SET ROLE 'binraft-import'",
      this.#changes.format,
      // The format event leaves gtid_next to the next event, as it does on a replica.
      "SET SESSION gtid_next = 'AUTOMATIC'",
    ]);
    await this.#apply(first, () =>
      this.#session.load(steps, this.#record.noteOfChanges(this.#place)),
    );
  }

  async #apply(step: ImportStep, act: () => Promise<unknown>): Promise<void> {
    try {
      await act();
    } catch (thrown) {
      if (thrown instanceof ImportError) throw thrown;
      await this.#record.forbidResuming();
      const message = `the cluster cannot follow a change of ${step.what}: ${messageOf(thrown)}`;
      throw new ImportError('IMPORT_INCOMPLETE', message, thrown);
    }
  }
}

/** The output of `mysqlbinlog`, up to the current end of the binlog. */
function readBinlog(
  { server, installation }: FollowOptions,
  { file, position }: OldPlace,
): AsyncGenerator<Uint8Array> {
  return runClient(server, (settings) => [
    ...clientProgram(installation, 'mysqlbinlog'),
    `--defaults-file=${settings}`,
    ...clientOptions(installation),
    '--read-from-remote-server',
    '--to-last-log',
    '--skip-gtids',
    `--start-position=${position}`,
    file,
  ]);
}
