/** A length of time in one unit of at least a second, such as `40 s`, `5 min`, `24 h` or `3 d`. */
export function spanText(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86_400)} d`;
}

/** Like `spanText`, but less than a second is shown in milliseconds. */
export function fineSpanText(ms: number): string {
  return ms < 1000 ? `${Math.max(0, Math.round(ms))} ms` : spanText(ms);
}
