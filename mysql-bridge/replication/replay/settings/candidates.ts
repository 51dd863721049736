import type { ComputedValues } from './computed-values.ts';
import {
  localeCount,
  otherModes,
  type RowSettings,
  withLoggedModes,
  zoneOffsets,
} from './row-settings.ts';

const knownMax = 4;
const allLocales: readonly number[] = [...Array(localeCount).keys()];

/**
 * The settings to try for a row, the likelier ones first. `known` has settings that were seen in
 * use, and begins with `likely`. A row that another session wrote may differ in several settings,
 * so each setting is varied beside the known values of the others.
 */
export function* candidatesFor(
  computed: ComputedValues,
  likely: RowSettings,
  known: readonly RowSettings[],
): Generator<RowSettings> {
  const { usesLocale } = computed;
  const usesZone = computed.usesZone || computed.readsText;
  const firstOf = <Value>(values: readonly Value[]): readonly Value[] =>
    [...new Set(values)].slice(0, knownMax);
  const zones = usesZone ? firstOf([...known.map(({ zone }) => zone), '+00:00']) : [likely.zone];
  const locales = usesLocale ? firstOf([...known.map(({ locale }) => locale), 0]) : [likely.locale];
  const modes = firstOf(known.map((settings) => withLoggedModes(settings, likely).sqlMode));
  yield* combined(zones, modes, locales);
  if (usesZone) yield* combined(new Set([...zoneOffsets(60), ...zoneOffsets(15)]), modes, locales);
  yield* combined(zones, otherModes(likely.sqlMode), locales);
  if (usesLocale) yield* combined(zones, [likely.sqlMode], allLocales);
}

/** The last resort, for a session that has changed two settings to values that were never seen. */
export function* pairedCandidatesFor(
  { usesLocale }: ComputedValues,
  likely: RowSettings,
): Generator<RowSettings> {
  yield* combined(zoneOffsets(15), otherModes(likely.sqlMode), [likely.locale]);
  if (usesLocale) yield* combined(zoneOffsets(15), [likely.sqlMode], allLocales);
}

function* combined(
  zones: Iterable<string>,
  modes: readonly bigint[],
  locales: readonly number[],
): Generator<RowSettings> {
  for (const zone of zones)
    for (const sqlMode of modes) for (const locale of locales) yield { zone, sqlMode, locale };
}
