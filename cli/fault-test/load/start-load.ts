import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../../../base/assert.ts';
import { messageOf, OperationalError } from '../../../base/errors.ts';
import { SeededRandom } from '../../../base/random.ts';
import { eventually } from '../../scratch/eventually.ts';
import type { ClientConfig } from './client-config.ts';
import { ClientSlot, sumOfCounts } from './client-slot.ts';
import type { ClientWorkload } from './client-workload.ts';
import type {
  FinalRead,
  LoadOptions,
  LoadSite,
  NemesisHistoryEvent,
  RecordedLoad,
  RunningLoad,
} from './load.ts';
import { mergeLogs } from './merge-logs.ts';
import { OperationLog } from './operation-log.ts';
import { shareRate } from './rate.ts';
import type { LoadCounts } from './recorder.ts';
import { Tally } from './recorder.ts';
import { openSession, runFinalReads } from './sessions.ts';
import { findTables, publishTables } from './tables.ts';
import { clientsMax, UniqueNumbers } from './unique-numbers.ts';

const clientCount = 3;
const firstOperationsMsMax = 240_000;
const finalReadsMsMax = 300_000;
const finalStatementMs = 60_000;
const nanosPerMs = 1e6;

/**
 * Starts the client processes on the tables of `createTables`, and waits until each process has
 * had a successful operation.
 */
export async function startLoad(site: LoadSite, options: LoadOptions): Promise<RunningLoad> {
  const { signal, terminal } = options;
  await publishTables(site, { signal, terminal });
  await mkdir(join(options.out, 'clients'), { recursive: true });
  const load = new Load(site, options);
  try {
    const hasStarted = async (): Promise<true | null> => load.isFlowing || signal.aborted || null;
    await eventually(
      hasStarted,
      'every client has had a successful operation',
      firstOperationsMsMax,
    ).catch((cause: unknown) => {
      throw new OperationalError(
        'TARGET_UNREACHABLE',
        `${messageOf(cause)}; run \`binraft status\``,
      );
    });
    signal.throwIfAborted();
  } catch (thrown) {
    await load[Symbol.asyncDispose]();
    throw thrown;
  }
  return load;
}

class Load implements RunningLoad {
  readonly #site: LoadSite;
  readonly #options: LoadOptions;
  readonly #workloads: readonly ClientWorkload[];
  readonly #originNanos = process.hrtime.bigint();
  readonly originMs: number = performance.now();
  readonly #slots: readonly ClientSlot[];
  /** When the clients were asked to stop. */
  #stoppedNanos: number | null = null;

  constructor(site: LoadSite, options: LoadOptions) {
    const { workloads } = options;
    this.#site = site;
    this.#options = options;
    this.#workloads = workloads;
    const selfKilling = workloads.filter(({ killsItself }) => killsItself);
    const lasting = workloads.filter(({ killsItself }) => !killsItself);
    this.#slots = [
      ...(lasting.length === 0
        ? []
        : Array.from({ length: clientCount }, (_, client) =>
            this.#slot(client, lasting, clientCount),
          )),
      ...(selfKilling.length === 0 ? [] : [this.#slot(clientCount, selfKilling, 1)]),
    ];
  }

  get isFlowing(): boolean {
    return this.#slots.every(({ counts, problems }) => counts.ok > 0 || problems.length > 0);
  }

  counts(): LoadCounts {
    return sumOfCounts(this.#slots.map(({ counts }) => counts));
  }

  async quiesce(): Promise<void> {
    if (this.#stoppedNanos !== null) return;
    this.#stoppedNanos = Number(process.hrtime.bigint() - this.#originNanos);
    await Promise.all(this.#slots.map((slot) => slot.stop()));
  }

  async stop(faultEvents: readonly NemesisHistoryEvent[] = []): Promise<RecordedLoad> {
    await this.quiesce();
    const stoppedNanos = this.#stoppedNanos ?? 0;
    const problems = this.#slots.flatMap((slot) => slot.problems);
    const finalRead = await this.#runFinalReads();
    const logs = [...this.#slots.map((_, client) => client), clientsMax - 1].map((client) =>
      this.#logFile(client),
    );
    const timed = faultEvents.map(({ atMs, ...details }) => ({
      ...details,
      timeNanos: Math.round((atMs - this.originMs) * nanosPerMs),
    }));
    const { streamFiles, ...files } = await mergeLogs(logs, timed, this.#options.out);
    const streams = this.#workloads.flatMap((workload) =>
      Object.entries(workload.streams).flatMap(([stream, rule]) => {
        const file = streamFiles.get(stream);
        return file === undefined ? [] : [{ workload: workload.name, stream, file, rule }];
      }),
    );
    const { originMs } = this;
    return {
      ...files,
      streams,
      originMs,
      stoppedNanos,
      counts: this.counts(),
      finalRead,
      problems,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#slots.map((slot) => slot.kill()));
  }

  #slot(client: number, workloads: readonly ClientWorkload[], processes: number): ClientSlot {
    const { ratePerSecond, seed, plannedMs } = this.#options;
    const rates = shareRate(ratePerSecond, this.#workloads);
    const config: Omit<ClientConfig, 'life'> = {
      site: this.#site,
      workloads: workloads.map(({ name }) => {
        const totalPerSecond = rates.get(name) ?? 0;
        return { name, totalPerSecond, ratePerSecond: totalPerSecond / processes };
      }),
      seed,
      client,
      originNanos: String(this.#originNanos),
      logFile: this.#logFile(client),
      plannedMs,
    };
    return new ClientSlot({
      config,
      program: this.#options.clientProgram,
      killsItself: workloads.some(({ killsItself }) => killsItself),
    });
  }

  #logFile(client: number): string {
    const name = client === clientsMax - 1 ? 'final' : `client-${client}`;
    return join(this.#options.out, 'clients', `${name}.jsonl`);
  }

  /** Runs in this process, because the faults are over. */
  async #runFinalReads(): Promise<FinalRead> {
    const found = await findTables(this.#site, {
      terminal: this.#options.terminal,
      withinMs: finalReadsMsMax,
    });
    if (found.kind !== 'complete') return found;
    const client = clientsMax - 1;
    using log = new OperationLog(this.#logFile(client), this.#originNanos);
    const host = {
      site: this.#site,
      log,
      tally: new Tally(),
      processNumbers: new UniqueNumbers(client, 0),
      elements: new UniqueNumbers(client, 0),
      plannedSeconds: this.#options.plannedMs / 1000,
    };
    const signal = AbortSignal.timeout(finalReadsMsMax);
    const rates = shareRate(this.#options.ratePerSecond, this.#workloads);
    const unread: string[] = [];
    for (const workload of this.#workloads) {
      const kind = workload.sessions.find(({ port }) => port === 'read-write');
      assert(kind !== undefined, `${workload.name} has a read-write session`);
      const open = openSession(
        host,
        { ...kind, statementTimeoutMs: finalStatementMs },
        {
          random: new SeededRandom(this.#options.seed),
          ratePerSecond: rates.get(workload.name) ?? 0,
        },
      );
      if (!(await runFinalReads(open, workload, signal))) unread.push(workload.name);
      open.session.drop();
    }
    const reason = `the tables of ${unread.join(', ')} could not be read within ${finalReadsMsMax / 1000} s`;
    return unread.length === 0 ? found : { kind: 'incomplete', reason };
  }
}
