// Times as people type and read them. A time without a zone is in the zone of this host.

const unitMs: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const agoPattern = /^(\d{1,6}) ?(s|sec|seconds?|m|min|minutes?|h|hours?|d|days?) ago$/;
const datePart = /(?:(?<year>\d{4})-(?<month>\d\d?)-(?<day>\d\d?)|(?<word>today|yesterday))/;
const clockPart =
  /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?)?/;
const zonePart = /(?<utc>z|utc|gmt)?(?:(?<sign>[+-])(?<zoneHours>\d\d):?(?<zoneMinutes>\d\d)?)?/;
const timePattern = new RegExp(
  `^(?:${datePart.source}(?:[t ]|$))?(?:${clockPart.source} ?${zonePart.source})?$`,
);
const forms = `write it as '2027-01-31 03:00', '2027-01-31T03:00:00Z', '14:05', 'yesterday 18:00' or '10 minutes ago'`;

type Groups = Readonly<Record<string, string | undefined>>;

/**
 * Milliseconds since 1970. Throws RangeError for a time that is unknown, impossible or ambiguous.
 */
export function parseTime(typed: string, nowMs: number): number {
  const text = typed.trim().toLowerCase().replaceAll(/\s+/g, ' ');
  const [, count, unit = ''] = agoPattern.exec(text) ?? [];
  if (count !== undefined) return nowMs - Number(count) * (unitMs[unit.charAt(0)] ?? 0);
  const groups = text === '' ? undefined : timePattern.exec(text)?.groups;
  if (groups === undefined) throw new RangeError(`this is not a time; ${forms}`);
  const offsetMs = offsetOf(groups);
  const clockMs = clockOf(groups, nowMs + (offsetMs ?? hostOffsetMs(nowMs)));
  if (offsetMs !== null) return clockMs - offsetMs;
  const dayMs = unitMs['d'] ?? 0;
  const offsets = new Set([hostOffsetMs(clockMs - dayMs), hostOffsetMs(clockMs + dayMs)]);
  const [only, other] = [...offsets]
    .filter((offset) => hostOffsetMs(clockMs - offset) === offset)
    .map((offset) => clockMs - offset);
  if (only === undefined)
    throw new RangeError('the change to daylight saving time skips this time');
  if (other === undefined) return only;
  throw new RangeError(`this time occurs twice: give ${timeText(only)} or ${timeText(other)}`);
}

/** `2027-01-31 04:00:00.000 +01:00`, in the zone of this host. `parseTime` reads it back. */
export function timeText(time: number | string): string {
  const ms = new Date(time).getTime();
  const offsetMs = hostOffsetMs(ms);
  const clock = new Date(ms + offsetMs).toISOString().slice(0, -1).replace('T', ' ');
  const zone = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return `${clock} ${offsetMs < 0 ? '-' : '+'}${zone}`;
}

function hostOffsetMs(ms: number): number {
  return 0 - new Date(ms).getTimezoneOffset() * 60_000;
}

/** Null if no zone was typed. */
function offsetOf({ utc, sign, zoneHours = '0', zoneMinutes = '0' }: Groups): number | null {
  if (utc === undefined && sign === undefined) return null;
  if (Number(zoneHours) > 14 || Number(zoneMinutes) > 59)
    throw new RangeError('there is no such time zone');
  return (sign === '-' ? -60_000 : 60_000) * (60 * Number(zoneHours) + Number(zoneMinutes));
}

/** What the clock shows, counted as if it were UTC. `todayMs` is counted in the same way. */
function clockOf(groups: Groups, todayMs: number): number {
  const { year, month = '', day = '', word, hour = '0', minute = '00', second = '00' } = groups;
  const today = new Date(todayMs - (word === 'yesterday' ? (unitMs['d'] ?? 0) : 0));
  const date =
    year === undefined
      ? today.toISOString().slice(0, 10)
      : `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}`;
  const fraction = (groups['fraction'] ?? '').padEnd(3, '0').slice(0, 3);
  const iso = `${date}T${hour.padStart(2, '0')}:${minute}:${second}.${fraction}Z`;
  const ms = Date.parse(iso);
  // Date.parse turns 31 November into 1 December.
  if (Number.isNaN(ms) || new Date(ms).toISOString() !== iso)
    throw new RangeError('there is no such day or time');
  return ms;
}
