import { hostZone, parseZone, type TimeZone } from './time-zones.ts';

// Times as people type and read them. A time without a zone is in the zone of this host.

const dayMs = 86_400_000;
const unitMs: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: dayMs,
  w: 7 * dayMs,
};
const spanPattern =
  /(\d{1,5}|an? ) ?(s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|w|weeks?)(?![a-z]) ?/g;
const agoPattern = new RegExp(`^(?:${spanPattern.source})+ago$`);

const clockPart =
  /(?<hour>\d\d?)(?=:| ?[ap]m)(?::(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?)?)?/;
const zonePart = /(?<zone>(?:z|utc?|gmt)? ?[+-][\d:]+|[a-z][\w/+-]*)/;
/** The command `date` prints the year last. */
const timePattern = new RegExp(
  `^(?:(?<date>.+?)(?:t| at | ))?${clockPart.source}(?: ?(?<half>[ap]m)\\b)?(?: ?${zonePart.source})?(?<lastYear> \\d{4})?$`,
);

const months = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const monthPart = `(?<month>${months.join('|')})[a-z]*\\.?`;
const weekday = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]* /;
/** 01/02/2027 is not among them: it means different days in different countries. */
const datePatterns: readonly RegExp[] = [
  /^(?<year>\d{4})[-/.](?<month>\d\d?)[-/.](?<day>\d\d?)$/,
  /^(?<day>\d\d?)\.(?<month>\d\d?)\.(?<year>\d{4})$/,
  new RegExp(`^(?<day>\\d\\d?)[ -]${monthPart}[ -](?<year>\\d{4})$`),
  new RegExp(`^${monthPart} (?<day>\\d\\d?) (?<year>\\d{4})$`),
];
const forms = `write it as '2027-01-31 03:00', '2027-01-31T03:00:00Z', '14:05', 'yesterday 18:00' or '10 minutes ago'`;

type Groups = Readonly<Record<string, string | undefined>>;

/**
 * Milliseconds since 1970. Throws RangeError for a time that is unknown, impossible or ambiguous.
 */
export function parseTime(typed: string, nowMs: number): number {
  const text = typed.toLowerCase().replaceAll(/,?\s+/g, ' ').trim();
  if (text === 'now') return nowMs;
  if (agoPattern.test(text)) return nowMs - spanMsOf(text);
  if (/^@\d{1,10}(?:\.\d+)?$/.test(text)) return Math.round(1000 * Number(text.slice(1)));
  if (text === '') throw new RangeError(`this is not a time; ${forms}`);
  const groups: Groups = timePattern.exec(text)?.groups ?? { date: text };
  const { date = 'today', lastYear = '' } = groups;
  const zone = groups['zone'] === undefined ? hostZone : parseZone(groups['zone'], nowMs);
  const iso = `${dayOf(date + lastYear, nowMs + zone(nowMs))}T${clockOf(groups)}Z`;
  const clockMs = Date.parse(iso);
  // Date.parse turns 31 November into 1 December.
  if (Number.isNaN(clockMs) || new Date(clockMs).toISOString() !== iso)
    throw new RangeError('there is no such day or time');
  return epochMsOf(clockMs, zone);
}

/** `2027-01-31 04:00:00.000 +01:00`, in the zone of this host. `parseTime` reads it back. */
export function timeText(time: number | string): string {
  const ms = new Date(time).getTime();
  const offsetMs = hostZone(ms);
  const clock = new Date(ms + offsetMs).toISOString().slice(0, -1).replace('T', ' ');
  const zone = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return `${clock} ${offsetMs < 0 ? '-' : '+'}${zone}`;
}

/** The length of `1 hour 30 minutes`. */
function spanMsOf(text: string): number {
  let ms = 0;
  for (const [, count = '', unit = ''] of text.matchAll(spanPattern))
    ms += (count.startsWith('a') ? 1 : Number(count)) * (unitMs[unit.charAt(0)] ?? 0);
  return ms;
}

/** As `2027-01-31`, which may not exist. `todayMs` is what the clock shows, counted as UTC. */
function dayOf(text: string, todayMs: number): string {
  const daysAgo = ['today', 'yesterday'].indexOf(text);
  if (daysAgo !== -1) return new Date(todayMs - daysAgo * dayMs).toISOString().slice(0, 10);
  const date = text.replace(weekday, '');
  const groups = datePatterns.map((pattern) => pattern.exec(date)?.groups).find(Boolean);
  if (groups === undefined) throw new RangeError(`this is not a time; ${forms}`);
  const { year, month = '', day = '' } = groups;
  const number = months.includes(month) ? String(months.indexOf(month) + 1) : month;
  return `${year}-${number.padStart(2, '0')}-${day.padStart(2, '0')}`;
}

/** As `03:00:00.000`, which may not exist. */
function clockOf({
  hour = '0',
  minute = '00',
  second = '00',
  fraction = '',
  half,
}: Groups): string {
  if (half !== undefined && Number(hour) > 12) throw new RangeError('there is no such day or time');
  const hours = half === undefined ? hour : String((Number(hour) % 12) + (half === 'pm' ? 12 : 0));
  return `${hours.padStart(2, '0')}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
}

/** When the clocks of the zone showed `clockMs`, which is counted as UTC. */
function epochMsOf(clockMs: number, zone: TimeZone): number {
  const offsets = new Set([zone(clockMs - dayMs), zone(clockMs + dayMs)]);
  const [only, other] = [...offsets]
    .filter((offset) => zone(clockMs - offset) === offset)
    .map((offset) => clockMs - offset);
  if (only === undefined)
    throw new RangeError('the change to daylight saving time skips this time');
  if (other === undefined) return only;
  throw new RangeError(`this time occurs twice: give ${timeText(only)} or ${timeText(other)}`);
}
