import { median } from '../../../bench/core/statistics.ts';

// The verdict of a soak, as a pure function of its samples.

/** What must hold for a series of values. */
export type Rule =
  /** It may rise by 5%, or by `noise` if that is more. */
  | { readonly noise: number }
  /** It may exceed `limit` only for `graceSeconds` at a time. */
  | { readonly limit: number; readonly graceSeconds?: number };

export interface Reading {
  /** A process or a directory, such as `n1 mysqld`. */
  readonly owner: string;
  readonly what: string;
  /** Values are compared only with those of the same role. Empty for files. */
  readonly role: string;
  readonly value: number;
}

export interface LoadCount {
  readonly done: number;
  readonly errors: number;
}

export interface Sample {
  readonly seconds: number;
  /** Whether the switchovers pause. */
  readonly isCalm: boolean;
  /** The totals since the start, by the name of the load. */
  readonly loads: Readonly<Record<string, LoadCount>>;
  readonly pids: Readonly<Record<string, number>>;
  readonly readings: readonly Reading[];
}

/** One series, judged in one role over the whole run or over its calm part. */
export interface Row extends Omit<Reading, 'value'> {
  readonly span: 'whole run' | 'calm part';
  /** The medians of the second and the last quarter of the span. */
  readonly before: number;
  readonly after: number;
  readonly peak: number;
  readonly allowed: number;
  readonly finding: string | null;
}

export interface Verdict {
  readonly rows: readonly Row[];
  readonly findings: readonly string[];
}

/** Null for what may grow. */
export type RuleOf = (owner: string, what: string) => Rule | null;

export const switchoverLoad = 'switchovers';

const riseMax = 0.05;
const errorShareMax = 0.1;
/** Fewer values have no steady median. */
const valuesMin = 4;
/** In this role a server starts its appliers, so a value is that of a primary or of a replica. */
const roleWithoutLevel = 'joining';

export function judge(samples: readonly Sample[], ruleOf: RuleOf): Verdict {
  const series = new Map(samples.flatMap(({ readings }) => readings.map((r) => [nameOf(r), r])));
  const judged = [...series]
    .sort(([one], [other]) => one.localeCompare(other))
    .flatMap(([name, reading]) => {
      const rule = ruleOf(reading.owner, reading.what);
      if (rule === null) return [];
      const rows =
        'limit' in rule ? [limitRow(samples, reading, rule)] : levelRows(samples, reading, rule);
      return [{ name, rows }];
    });
  const rows = judged.flatMap((one) => one.rows);
  const unjudged = judged.filter((one) => !one.rows.some(({ span }) => span === 'whole run'));
  const findings = [
    ...(samples.length === 0 ? ['no sample was taken'] : []),
    ...rows.flatMap(({ finding }) => finding ?? []),
    ...unjudged.map(({ name }) => `${name} has too few samples to be judged`),
    ...processFindings(samples),
    ...loadFindings(samples),
  ];
  return { rows, findings };
}

/** The calm part is judged by itself too, because a switchover may free what a role has leaked. */
function levelRows(samples: readonly Sample[], series: Reading, rule: { noise: number }): Row[] {
  const roles = new Set(samples.flatMap((sample) => readingIn(sample, series)?.role ?? []));
  roles.delete(roleWithoutLevel);
  const spans = [
    ['whole run', samples],
    ['calm part', samples.filter(({ isCalm }) => isCalm)],
  ] as const;
  return spans.flatMap(([span, part]) =>
    [...roles].sort().flatMap((role) => {
      const own = { ...series, role };
      const [second, last] = [valuesOf(quarterOf(part, 1), own), valuesOf(quarterOf(part, 3), own)];
      if (Math.min(second.length, last.length) < valuesMin) return [];
      const [before, after] = [median(second) ?? 0, median(last) ?? 0];
      const allowed = before + Math.max(rule.noise, before * riseMax);
      const who = role === '' ? nameOf(own) : `${nameOf(own)} as ${role}`;
      const rise = `${who} rose from ${rounded(before)} to ${rounded(after)} in the ${span}`;
      const peak = Math.max(...valuesOf(part, own));
      return [
        { ...own, span, before, after, peak, allowed, finding: after > allowed ? rise : null },
      ];
    }),
  );
}

function limitRow(
  samples: readonly Sample[],
  series: Reading,
  { limit, graceSeconds = 0 }: { readonly limit: number; readonly graceSeconds?: number },
): Row {
  let aboveSince: number | null = null;
  let isBroken = false;
  for (const sample of samples) {
    const isAbove = (readingIn(sample, series)?.value ?? 0) > limit;
    aboveSince = isAbove ? (aboveSince ?? sample.seconds) : null;
    isBroken ||= aboveSince !== null && sample.seconds - aboveSince >= graceSeconds;
  }
  const peak = Math.max(...valuesOf(samples, series));
  const excess = `${nameOf(series)} reached ${rounded(peak)}, and the limit is ${limit}`;
  return {
    ...series,
    span: 'whole run',
    before: median(valuesOf(quarterOf(samples, 1), series)) ?? 0,
    after: median(valuesOf(quarterOf(samples, 3), series)) ?? 0,
    peak,
    allowed: limit,
    finding: isBroken ? excess : null,
  };
}

/** A restart frees what has leaked, so a process must live through the whole run. */
function processFindings(samples: readonly Sample[]): string[] {
  const owners = new Set(samples.flatMap(({ pids }) => Object.keys(pids)));
  return [...owners].flatMap((owner) => {
    const seen = samples.flatMap(({ pids }) => pids[owner] ?? []);
    const lives = new Set(seen).size;
    if (lives > 1) return [`${owner} was restarted: it had ${lives} process ids`];
    const isRare = seen.length < samples.length / 2;
    return isRare ? [`${owner} is in only ${seen.length} of ${samples.length} samples`] : [];
  });
}

function loadFindings(samples: readonly Sample[]): string[] {
  return Object.entries(samples.at(-1)?.loads ?? {}).flatMap(([name, { done, errors }]) => {
    const idleQuarters = [0, 1, 2, 3].filter((quarter) => {
      const part = quarterOf(samples, quarter);
      if (name === switchoverLoad && part.some(({ isCalm }) => isCalm)) return false;
      return part[0]?.loads[name]?.done === part.at(-1)?.loads[name]?.done;
    });
    const isFailing = errors > (done + errors) * errorShareMax;
    return [
      ...idleQuarters.map((quarter) => `${name}: none succeeded in quarter ${quarter + 1}`),
      ...(isFailing ? [`${name}: ${errors} of ${done + errors} ended with an error`] : []),
    ];
  });
}

/** A file that does not exist has the size 0, so one that appears late has grown. */
function valuesOf(samples: readonly Sample[], series: Reading): number[] {
  return samples.flatMap((sample) => {
    const reading = readingIn(sample, series);
    if (series.role === '') return [reading?.value ?? 0];
    return reading?.role === series.role ? [reading.value] : [];
  });
}

function readingIn({ readings }: Sample, series: Reading): Reading | undefined {
  return readings.find(({ owner, what }) => owner === series.owner && what === series.what);
}

function nameOf({ owner, what }: Reading): string {
  return `${owner}: ${what}`;
}

function quarterOf(samples: readonly Sample[], quarter: number): readonly Sample[] {
  const length = samples.length / 4;
  return samples.slice(Math.ceil(quarter * length), Math.ceil((quarter + 1) * length));
}

export function rounded(value: number): string {
  return String(Number(value.toFixed(value < 10 ? 2 : 0)));
}
