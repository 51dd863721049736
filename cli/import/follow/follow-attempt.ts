import { isDeepStrictEqual } from 'node:util';
import { BytesError } from '../../../base/bytes.ts';
import type { Clock } from '../../../base/clock.ts';
import { BinlogError } from '../../../mysql-bridge/formats/binlog/binlog-error.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { BinlogPosition } from '../../../mysql-bridge/formats/binlog/position.ts';
import { importRole } from '../../../mysql-bridge/formats/protocol/kill-role.ts';
import { isPlainZone } from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';
import type { ZoneHints } from '../../../mysql-bridge/replication/replay/settings/zone-hints.ts';
import { MySqlServerError } from '../../../mysql-bridge/server/errors.ts';
import { versionNumber } from '../../../mysql-bridge/server/mysql-version.ts';
import type { ImportTarget } from '../cluster-connection.ts';
import type { FindingList, ImportFinding } from '../core/findings.ts';
import type { PlannerOptions } from '../core/planner.ts';
import { ImportError } from '../errors.ts';
import type { OldServer, OldServerAddress } from '../old-server.ts';
import { AttemptSession } from './attempt-session.ts';
import type { BatchForms } from './batch-forms.ts';
import { checkFollowable, findStart, readBinlogFacts } from './check-source.ts';
import { EventApplier } from './event-applier.ts';
import { FollowProgress } from './follow-progress.ts';
import { type FollowState, transactionText } from './follow-state.ts';
import { ImportScope } from './import-scope.ts';
import { FollowStop } from './interruptions.ts';
import { ReadPosition } from './read-position.ts';
import { RowApplier } from './row-applier.ts';
import { type SourceEvent, SourceEvents } from './source-events.ts';
import { askSource, openDump } from './source-link.ts';
import type { ApplierParts } from './statement-applier.ts';
import { readState, type StoredPosition } from './stored-position.ts';
import { findSystemZone } from './system-zone.ts';

export interface FollowOptions {
  readonly address: OldServerAddress;
  readonly target: ImportTarget;
  readonly plannerOptions: Pick<PlannerOptions, 'only' | 'definers'>;
  /** The schemas of the copy, and the objects that it could not import. */
  readonly schemas: readonly string[];
  readonly missing: readonly ImportFinding[];
  /** Is awaited before a new schema is created, so that an import that starts over removes it. */
  readonly claimSchema: (name: string) => Promise<void>;
  readonly watch: ApplierParts['watch'];
  readonly clock: Clock;
  readonly terminal: { line(text: string): void };
}

/** What outlives an attempt. */
export interface FollowMemory {
  readonly forms: BatchForms;
  readonly hints: ZoneHints;
  readonly findings: FindingList;
  /** The results of `findSystemZone`, by server UUID. */
  readonly systemZones: Map<string, string | null>;
  /** The state that the cluster is known to have committed. */
  stored: FollowState;
  /** The source's time, in seconds, of the transaction that was read last; 0 before the first. */
  readSeconds: number;
  /** Grows whenever rows of an imported table are read. */
  rowEvents: number;
}

const writerLock = "'binraft import writer'";
const lockSeconds = 10;

/** Follows from the stored position, over one set of connections, until anything fails. */
export class FollowAttempt {
  readonly #parts: ApplierParts;
  readonly #memory: FollowMemory;
  readonly #source: SourceEvents;
  readonly #events: AsyncGenerator<SourceEvent, never>;
  readonly #applier: EventApplier;

  private constructor(source: SourceEvents, parts: ApplierParts, memory: FollowMemory) {
    this.#parts = parts;
    this.#memory = memory;
    this.#source = source;
    this.#events = source.read();
    this.#applier = new EventApplier(parts);
  }

  /** The caller ends the attempt by disposing of `connections`, also if this rejects. */
  static async open(
    options: FollowOptions,
    memory: FollowMemory,
    connections: DisposableStack,
  ): Promise<FollowAttempt> {
    const { target, clock, plannerOptions, claimSchema, watch } = options;
    const { forms, hints, findings, systemZones } = memory;
    const writer = connections.use(new AttemptSession(target, 'bytes'));
    const reader = connections.use(new AttemptSession(target, 'text'));
    const { batches, state } = await takeOver(writer, options);
    memory.stored = state;
    const [row] = await writer.run('SELECT VERSION() AS version');
    const applierVersion = versionNumber(String(row?.['version']));
    return await askSource(options, async (server) => {
      const { facts, progress } = await resumeAt(server, state, options);
      if (!systemZones.has(facts.uuid))
        systemZones.set(facts.uuid, await findSystemZone(server, reader));
      const systemZone = systemZones.get(facts.uuid) ?? null;
      const zone = facts.zone === 'SYSTEM' ? (systemZone ?? '') : facts.zone;
      hints.sourceDefault = isPlainZone(zone) ? zone : null;
      const rows = new RowApplier({
        writer,
        batches,
        forms,
        hints,
        clock,
        progress,
        reader: connections.use(new AttemptSession(target, 'text')),
        onCommit: (committed) => {
          memory.stored = committed;
        },
      });
      const client = await openDump(server, facts.uuid, clock);
      if (connections.disposed) await client.close();
      connections.defer(() => void client.close());
      const source = new SourceEvents(client, server.name, progress.position.from, clock);
      const parts = {
        writer,
        reader,
        rows,
        progress,
        facts,
        systemZone,
        applierVersion,
        definers: plannerOptions.definers,
        findings,
        claimSchema,
        watch,
      };
      return new FollowAttempt(source, parts, memory);
    });
  }

  /** The `server_uuid` of the server that is read. */
  get server(): string {
    return this.#parts.facts.uuid;
  }

  /** Applies transactions until `isDone` accepts the position between two of them, and commits. */
  async applyUntil(isDone: (position: BinlogPosition) => boolean): Promise<void> {
    const { rows, progress } = this.#parts;
    try {
      while (progress.position.current === null || !isDone(progress.position.current)) {
        await this.#applyNext();
        if (rows.isCommitDue) await rows.commit();
      }
      if (!isDeepStrictEqual(progress.state, this.#memory.stored)) await rows.commit();
    } catch (thrown) {
      const { transaction } = this.#applier;
      throw (
        asStop(thrown)?.at(transaction ? transactionText(transaction) : progress.positionText) ??
        thrown
      );
    }
  }

  /** Reads one transaction, or one event between two transactions. */
  async #applyNext(): Promise<void> {
    do {
      const { value } = await this.#events.next();
      await this.#applier.take(value);
      if (this.#parts.rows.isInTransaction) this.#memory.rowEvents += 1;
      this.#memory.readSeconds = Math.max(this.#memory.readSeconds, value.header.timestamp);
    } while (this.#applier.transaction !== null);
    const { position } = this.#source;
    if (position !== null) this.#parts.progress.position.moveTo(position);
  }
}

/** Waits until the session of an earlier attempt has ended. It may still be running DDL. */
async function takeOver(
  writer: AttemptSession,
  { schemas, terminal }: FollowOptions,
): Promise<StoredPosition> {
  const sql = `SELECT GET_LOCK(${writerLock}, ${lockSeconds}) AS got, IS_USED_LOCK(${writerLock}) AS holder`;
  for (let tries = 0; ; tries += 1) {
    const [row] = await writer.run(sql);
    if (Number(row?.['got']) === 1) break;
    if (tries === 0)
      terminal.line(
        `Waiting for an earlier session of the import. If it is idle, run KILL ${row?.['holder']} in the cluster`,
      );
  }
  await writer.run(`SET ROLE '${importRole}'`);
  return await readState(writer, schemas);
}

async function resumeAt(
  server: OldServer,
  state: FollowState,
  options: FollowOptions,
): Promise<Pick<ApplierParts, 'facts' | 'progress'>> {
  await checkFollowable(server);
  const facts = await readBinlogFacts(server);
  const start = await findStart(server, facts, state);
  if (start === null) {
    const why =
      facts.uuid === state.server
        ? 'no longer has that part of its binlog'
        : 'is another server now, and no GTIDs say where it continues';
    const message = `following stopped at ${state.file}:${state.position}: ${server.name} ${why}. Run the same command again to start over with a new copy`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  const scopeOf = ({ schemas, missing }: FollowState): ImportScope =>
    new ImportScope({
      ...facts,
      only: options.plannerOptions.only,
      schemas,
      missing: [...options.missing, ...missing],
    });
  const progress = new FollowProgress(state, new ReadPosition(state, start, facts), scopeOf);
  // Equal GTIDs do not prove that this server has the data of the one that was compared.
  if (start instanceof GtidSet) progress.noteUnverified();
  return { facts, progress };
}

/** Null for a failure that is not about the current transaction. */
function asStop(thrown: unknown): FollowStop | null {
  if (thrown instanceof MySqlServerError)
    return new FollowStop(
      `the cluster answered with ${thrown.message}`,
      'Remove the cause',
      'resume',
    );
  if (thrown instanceof BinlogError || thrown instanceof BytesError)
    return new FollowStop(thrown.message, 'Check the file with mysqlbinlog', 'resume');
  return thrown instanceof FollowStop ? thrown : null;
}
