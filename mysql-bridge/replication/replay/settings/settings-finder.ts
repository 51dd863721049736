import type { Clock } from '../../../../base/clock.ts';
import type { EventRows } from '../../../formats/rows/rows-event.ts';
import { textOf } from '../../../server/control/server-facts.ts';
import type { AppliedTable } from '../applied-table.ts';
import { type ApplierSql, isRefusal } from '../applier-sql.ts';
import { candidatesFor, pairedCandidatesFor } from './candidates.ts';
import { type ComputedValues, isStorable } from './computed-values.ts';
import {
  type ImageSettings,
  isPlainZone,
  isSameSettings,
  type RowSettings,
  settingsText,
  withLoggedModes,
  zoneOffsets,
} from './row-settings.ts';
import { SampleBatch } from './sample-batch.ts';
import { oversized, type RowSamples, SettingsProbe, samplesOf } from './settings-probe.ts';
import type { ZoneHints } from './zone-hints.ts';

export interface SettingsQuestion {
  readonly definition: AppliedTable;
  readonly computed: ComputedValues;
  readonly type: number;
  readonly rows: EventRows;
  /** The settings to try first. */
  readonly likely: RowSettings;
  /** Is awaited between two batches of rows. */
  readonly pause: () => Promise<void>;
}

export interface SettingsAnswer {
  /** One for each row. */
  readonly settings: ImageSettings[];
  /** The rows that have only the likeliest settings, which may not give their logged values. */
  readonly unverified: number[];
  /** For some row, no settings fit. The other unverified rows could not be tried. */
  hasMisfit: boolean;
}

/** The temporary table for one definition, and what it has answered. */
interface OpenProbe {
  readonly sql: SettingsProbe;
  readonly computed: ComputedValues;
  /** Settings and a sample that fit. Rows that are written in the same second share theirs. */
  readonly fitting: Set<string>;
  /** The results of searches, the newest first. */
  found: readonly RowSettings[];
  /** After a failed search, no other search runs until this time. */
  noSearchUntilMs: number;
}

/** Where the temporary tables are created, and the session settings that they get. */
export interface ProbeAccess {
  readonly schema: string;
  readonly settings: readonly string[];
}

const nodeAccess: ProbeAccess = { schema: 'mysql', settings: ['innodb_strict_mode = OFF'] };
const batchRowsMax = 1000;
/** A statement of this size fits into the smallest `max_allowed_packet` that anybody uses. */
const batchBytesMax = 256 * 1024;
const probesMax = 64;
const fittingMax = 256;
const fittingBytesMax = 256;
const foundMax = 8;
/** `SET GLOBAL` may change the default zone, so it is read again after this long. */
const defaultZoneMs = 1000;
const searchPauseMs = 60_000;

/**
 * Finds settings under which the applier computes the generated columns that the source stored, and
 * passes the CHECK constraints. The log has only the settings of a transaction's first write, and
 * the time zone only if that write used it.
 */
export class SettingsFinder {
  readonly #ask: ApplierSql;
  readonly #clock: Clock;
  readonly #probes = new Map<AppliedTable, OpenProbe>();
  readonly #hints: ZoneHints;
  readonly #access: ProbeAccess;
  #default = { zone: '', readMs: Number.NEGATIVE_INFINITY };
  /** The settings of recent rows of any table, the newest first. */
  #used: readonly RowSettings[] = [];
  #serial = 0;
  #packetBytes: number | null = null;

  constructor(ask: ApplierSql, hints: ZoneHints, clock: Clock, access: ProbeAccess = nodeAccess) {
    this.#access = access;
    this.#ask = ask;
    this.#hints = hints;
    this.#clock = clock;
  }

  /** The zone to try first for a transaction that names none. */
  async likelyZone(): Promise<string> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#hints.likely === null && nowMs - this.#default.readMs > defaultZoneMs) {
      const zone = textOf((await this.#ask('SELECT @@GLOBAL.time_zone AS zone'))[0], 'zone');
      this.#default = { zone: isPlainZone(zone) ? zone : '+00:00', readMs: nowMs };
    }
    return this.#hints.likely ?? this.#default.zone;
  }

  async find(question: SettingsQuestion): Promise<SettingsAnswer> {
    const { rows, likely, pause } = question;
    const answer: SettingsAnswer = { settings: [], unverified: [], hasMisfit: false };
    try {
      while (answer.settings.length < rows.count) {
        if (answer.settings.length > 0) await pause();
        await this.#findBatch(question, answer);
      }
    } catch (thrown) {
      if (!isRefusal(thrown)) throw thrown;
      await this.#dropProbes();
    }
    while (answer.settings.length < rows.count) {
      answer.unverified.push(answer.settings.length);
      answer.settings.push({ before: likely, after: likely });
    }
    this.#recordUsed(answer.settings.at(-1)?.after ?? likely);
    return answer;
  }

  /** One time zone for the first rows of an insert; the likely one if none fits them all. */
  async findCommonZone(question: SettingsQuestion): Promise<string> {
    const { likely, computed } = question;
    const isSmall = await this.#sizeCheck(computed);
    const samples = new Set(
      batchOf(question, 0)
        .flatMap(({ after }) => after ?? [])
        .filter(isSmall),
    );
    if (!computed.usesZone || samples.size === 0) return likely.zone;
    try {
      const batch = new SampleBatch(this.#ask, (await this.#probeOf(question)).sql, samples);
      if (await batch.fitsAll(likely)) return likely.zone;
      for await (const settings of this.#candidates(likely, computed))
        if (await batch.fitsAll(settings)) return settings.zone;
    } catch (thrown) {
      if (!isRefusal(thrown)) throw thrown;
    }
    return likely.zone;
  }

  /** Adds the settings of the next rows to `answer`. */
  async #findBatch(question: SettingsQuestion, answer: SettingsAnswer): Promise<void> {
    const rows = batchOf(question, answer.settings.length);
    const samples = rows.flatMap(({ before, after }) => [before ?? [], after ?? []].flat());
    const isSmall = await this.#sizeCheck(question.computed);
    const probe = samples.length === 0 ? null : await this.#probeOf(question);
    const batch = probe && new SampleBatch(this.#ask, probe.sql, new Set(samples.filter(isSmall)));
    const first = answer.settings.at(-1)?.after ?? question.likely;
    // Many rows nearly always fit as a whole. A single one may be known to fit without a query.
    if (rows.length > 1 && samples.every(isSmall) && (await batch?.fitsAll(first)) !== false) {
      const same = { before: first, after: first };
      answer.settings.push(...rows.map(() => same));
      return;
    }
    const settle = async (sample: string | null, likely: RowSettings): Promise<RowSettings> => {
      if (sample === null || probe === null || batch === null) return likely;
      const found = isSmall(sample) ? await this.#settingsOf(sample, likely, probe, batch) : null;
      if (found === null) answer.unverified.push(answer.settings.length);
      answer.hasMisfit ||= found === null && isSmall(sample);
      return found ?? question.likely;
    };
    for (const row of rows) {
      // A row that is not probed must not inherit what was found for another one.
      const previous = (row.after ?? row.before) === null ? undefined : answer.settings.at(-1);
      const after = await settle(row.after, previous?.after ?? question.likely);
      const before = await settle(row.before, after);
      answer.settings.push({ before, after: row.after === null ? before : after });
    }
  }

  async #settingsOf(
    sample: string,
    likely: RowSettings,
    probe: OpenProbe,
    batch: SampleBatch,
  ): Promise<RowSettings | null> {
    const { fitting } = probe;
    for (const settings of [likely, ...probe.found.map((one) => withLoggedModes(one, likely))]) {
      const pair = `${settingsText(settings)} ${sample}`;
      if (!fitting.has(pair) && !(await batch.fits(sample, settings))) continue;
      if (fitting.size >= fittingMax) fitting.clear();
      if (pair.length <= fittingBytesMax) fitting.add(pair);
      return settings;
    }
    if (this.#clock.monotonicMs() < probe.noSearchUntilMs) return null;
    for await (const settings of this.#candidates(likely, probe.computed)) {
      if (!(await batch.fitsAlone(sample, settings))) continue;
      probe.found = [settings, ...probe.found].slice(0, foundMax);
      return settings;
    }
    probe.noSearchUntilMs = this.#clock.monotonicMs() + searchPauseMs;
    return null;
  }

  async *#candidates(likely: RowSettings, computed: ComputedValues): AsyncGenerator<RowSettings> {
    const inZone = (zone: string): RowSettings => ({ ...likely, zone });
    yield* candidatesFor(computed, likely, [
      likely,
      ...this.#used,
      ...this.#hints.recent.map(inZone),
    ]);
    if (!computed.usesZone) return;
    // A name is needed only for a row with times on both sides of a daylight saving change.
    const named = await this.#ask('SELECT Name AS name FROM mysql.time_zone_name LIMIT 2000');
    const names = named.map((row) => textOf(row, 'name')).filter(isPlainZone);
    yield* [...names, ...zoneOffsets(1)].map(inZone);
    if (needsSettings(computed)) yield* pairedCandidatesFor(computed, likely);
  }

  /** Whether a sample can be tried. A large one is tried only if its row has no other way. */
  async #sizeCheck(computed: ComputedValues): Promise<(sample: string) => boolean> {
    const sql = 'SELECT @@max_allowed_packet AS bytes';
    this.#packetBytes ??= Number(textOf((await this.#ask(sql))[0], 'bytes'));
    // A batch can end with both images of a large row.
    const largest = needsSettings(computed) ? (this.#packetBytes - 2 * batchBytesMax) / 2 : 0;
    return (sample) => sample !== oversized && sample.length <= Math.max(batchBytesMax, largest);
  }

  #recordUsed(settings: RowSettings): void {
    const others = this.#used.filter((one) => !isSameSettings(one, settings));
    this.#used = [settings, ...others].slice(0, foundMax);
  }

  async #probeOf({ definition, computed }: SettingsQuestion): Promise<OpenProbe> {
    const open = this.#probes.get(definition);
    if (open !== undefined) return open;
    if (this.#probes.size >= probesMax) await this.#dropProbes();
    this.#serial += 1;
    const { schema, settings } = this.#access;
    const sql = new SettingsProbe(`${schema}.binraft_probe_${this.#serial}`, definition, computed);
    // The source has accepted these values, under whatever mode.
    await this.#ask(`SET SESSION ${["sql_mode = 'ALLOW_INVALID_DATES'", ...settings].join(', ')}`);
    await this.#ask(sql.createSql);
    const probe = { sql, computed, fitting: new Set<string>(), found: [], noSearchUntilMs: 0 };
    this.#probes.set(definition, probe);
    return probe;
  }

  async #dropProbes(): Promise<void> {
    for (const { sql } of this.#probes.values()) await this.#ask(sql.dropSql);
    this.#probes.clear();
  }
}

function needsSettings(computed: ComputedValues): boolean {
  return !isStorable(computed) || computed.checks.length > 0;
}

function batchOf({ computed, type, rows }: SettingsQuestion, first: number): readonly RowSamples[] {
  const batch: RowSamples[] = [];
  const end = Math.min(rows.count, first + batchRowsMax);
  for (let row = first, bytes = 0; row < end && bytes < batchBytesMax; row += 1) {
    const samples = samplesOf(computed, type, rows, row);
    batch.push(samples);
    bytes += (samples.before?.length ?? 0) + (samples.after?.length ?? 0);
  }
  return batch;
}
