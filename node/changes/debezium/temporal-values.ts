// Converts dates and times from the text that MySQL prints to Debezium's JSON values. Null stands
// for a date that is not in the calendar, such as 0000-00-00 or 2027-02-31.

const dayMs = 86_400_000;

export function epochDays(date: string): string | null {
  const ms = midnightMs(date);
  return ms === null ? null : String(ms / dayMs);
}

/** The time since 1970 in units of `unitMicros`, as if the DATETIME were in UTC. */
export function epochTime(datetime: string, unitMicros: bigint): string | null {
  const [date = '', time = ''] = datetime.split(' ');
  const ms = midnightMs(date);
  if (ms === null) return null;
  return String((BigInt(ms) * 1000n + BigInt(durationMicros(time))) / unitMicros);
}

export function zonedTimestamp(timestamp: string): string | null {
  return timestamp.startsWith('0000') ? null : `"${timestamp.replace(' ', 'T')}Z"`;
}

/** A TIME may be negative, or longer than a day. */
export function durationMicros(time: string): string {
  const [hours, minutes, seconds, fraction = ''] = time.replace('-', '').split(/[:.]/);
  const wholeSeconds = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
  const micros = wholeSeconds * 1_000_000 + Number(fraction.padEnd(6, '0'));
  return String(time.startsWith('-') ? -micros : micros);
}

function midnightMs(date: string): number | null {
  const midnight = new Date(`${date}T00:00:00Z`);
  // JavaScript carries a day that the month lacks over to the next month.
  return midnight.getUTCDate() === Number(date.slice(-2)) ? midnight.getTime() : null;
}
