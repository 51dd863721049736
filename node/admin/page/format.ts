// Figures and times as people read them. Times are in the browser's time zone.

export function durationText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86_400)} days`;
}

const figures = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

export function figureText(value: number): string {
  return figures.format(value);
}

export const gibibyte: number = 1024 ** 3;

export function bytesText(bytes: number): string {
  if (bytes < gibibyte) return `${Math.floor(bytes / 1024 ** 2)} MiB`;
  return `${figureText(bytes / gibibyte)} GiB`;
}

const clock = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const day = new Intl.DateTimeFormat('en-GB', { dateStyle: 'full' });

/** `17:52:03` */
export function clockText(ms: number): string {
  return clock.format(ms);
}

export function dayText(ms: number): string {
  return day.format(ms);
}

export const timeZone: string = clock.resolvedOptions().timeZone;

/** `1 node`, `2 nodes` */
export function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Adds a full stop, and a capital unless the first word is a name such as `n1` or `db-a`. */
export function sentence(text: string): string {
  const first = /^[a-z]+\b(?!-)/.test(text) ? text.charAt(0).toUpperCase() : text.charAt(0);
  return `${first}${text.slice(1).replace(/\.$/, '')}.`;
}

/** Replaces characters that are invisible or reorder text: clients choose their account names. */
export function printable(text: string): string {
  return text.replaceAll(/\p{C}/gu, '?');
}
