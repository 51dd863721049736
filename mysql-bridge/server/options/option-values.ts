import { isSwitchedOn } from './option-names.ts';

const sizeSuffixes = 'KMGTPE';
/** The numbers of these settings count their many values, so 1 does not mean ON. */
const enumerations: readonly string[] = ['gtid_mode'];

/** `16K` as `16384`. Any other text is returned as it is. */
export function inDigits(value: string): string {
  return value.replace(/^(\d+)([KMGTPE])$/i, (_, count: string, suffix: string) =>
    String(BigInt(count) * 1024n ** BigInt(sizeSuffixes.indexOf(suffix.toUpperCase()) + 1)),
  );
}

/** How SHOW VARIABLES may show the value of an option. Which is right depends on its type. */
export function shownValues(name: string, value: string): readonly string[] {
  const spellings = [value, value.toUpperCase(), inDigits(value)];
  if (enumerations.includes(name) && /^\d*$/.test(value)) return spellings;
  if (isSwitchedOn(value)) return [...spellings, 'ON'];
  return /^(?:false|0)$/i.test(value) ? [...spellings, 'OFF'] : spellings;
}
