// Time zones as people type them.

/** How far the clocks of a zone are ahead of UTC at a moment, in milliseconds. */
export type TimeZone = (atMs: number) => number;

const hourMs = 3_600_000;
/** Hours ahead of UTC. */
const abbreviations: ReadonlyMap<string, number> = new Map([
  ['pst', -8],
  ['pdt', -7],
  ['mst', -7],
  ['mdt', -6],
  ['cdt', -5],
  ['est', -5],
  ['edt', -4],
  ['wet', 0],
  ['west', 1],
  ['bst', 1],
  ['cet', 1],
  ['cest', 2],
  ['eet', 2],
  ['eest', 3],
  ['msk', 3],
  ['jst', 9],
  ['kst', 9],
  ['aest', 10],
  ['aedt', 11],
]);
/** Each of these stands for several zones, and is accepted only on a host in one of them. */
const sharedAbbreviations: ReadonlyMap<string, RegExp> = new Map([
  ['cst', /^(?:Central|China|Taiwan|Taipei) Standard Time$/],
  ['ist', /^(?:India|Irish|Israel) Standard Time$/],
]);
const offsetPattern = /^(?:z|utc?|gmt)? ?(?:([+-])(\d\d?):?(\d\d)?)?$/;
const instead = 'give an offset such as +01:00, or a name such as Europe/Berlin';

export const hostZone: TimeZone = (atMs) => 0 - new Date(atMs).getTimezoneOffset() * 60_000;

/** `text` is in lower case. Throws RangeError for a zone that is unknown or ambiguous. */
export function parseZone(text: string, nowMs: number): TimeZone {
  const offsetMs = offsetOf(text);
  if (offsetMs !== null) return () => offsetMs;
  if (text.includes('/')) return namedZone(text, nowMs);
  const hours = abbreviations.get(text);
  if (hours !== undefined) return () => hours * hourMs;
  const names = sharedAbbreviations.get(text);
  if (names === undefined) throw new RangeError(`there is no such time zone; ${instead}`);
  if (names.test(zoneName({ timeZoneName: 'long' }, nowMs))) return () => hostZone(nowMs);
  throw new RangeError(`${text.toUpperCase()} stands for several time zones; ${instead}`);
}

/** Null unless the text is UTC, or an offset from it. */
function offsetOf(text: string): number | null {
  const [whole, sign, hours = '0', minutes = '0'] = offsetPattern.exec(text) ?? [];
  if (whole === undefined || Number(hours) > 14 || Number(minutes) > 59) return null;
  return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
}

function namedZone(timeZone: string, nowMs: number): TimeZone {
  const zone: TimeZone = (atMs) =>
    offsetOf(zoneName({ timeZone, timeZoneName: 'longOffset' }, atMs).toLowerCase()) ?? 0;
  try {
    zone(nowMs);
  } catch (cause) {
    throw new RangeError(`there is no such time zone; ${instead}`, { cause });
  }
  return zone;
}

function zoneName(options: Intl.DateTimeFormatOptions, atMs: number): string {
  const parts = new Intl.DateTimeFormat('en', options).formatToParts(atMs);
  return parts.find(({ type }) => type === 'timeZoneName')?.value ?? '';
}
