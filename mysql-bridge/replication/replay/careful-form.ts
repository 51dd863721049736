import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { noRowDeleted } from './delete-by-sql.ts';
import { zoneOffsets } from './settings/row-settings.ts';

/** How a transaction is sent again after an applier has refused it. */
export interface CarefulForm {
  /** The position of the event, for each time that a change missed its row after a cascade. */
  readonly missed: readonly number[];
  /** Whether rows of keyless tables are found by SQL. */
  readonly sql: 'where-needed' | 'always' | 'never';
  /** See `UnloggedCascades`. */
  readonly assumesStale: boolean;
  /** The time zone for functional indexes; null for the likeliest one. */
  readonly zone: string | null;
}

/** What was seen in a transaction while it was sent in a careful form. */
export interface CarefulChoices {
  hasKeylessRows: boolean;
  hasHiddenValues: boolean;
  mayHaveStaleRows: boolean;
}

/** An applier's error about a row event. */
export interface RowRefusal {
  readonly number: number;
  /** The `end_log_pos` of the event. */
  readonly position: number;
}

/** In a careful form, only a change that may follow a cascade has a higher position. */
export const ordinaryPosition = 4;
export const firstCarefulForm: CarefulForm = {
  missed: [],
  sql: 'where-needed',
  assumesStale: false,
  zone: null,
};

const missedMax = 10_000;
const zones = [...new Set([...zoneOffsets(60), '+05:30', '+05:45', '+09:30', '+03:30', '-03:30'])];

/** The form to try after `form` was refused; null if there is none. */
export function nextCarefulForm(
  form: CarefulForm,
  { number, position }: RowRefusal,
  choices: CarefulChoices,
): CarefulForm | null {
  const { missed } = form;
  const mayBeStale = number === ErrorNumber.keyNotFound || number === ErrorNumber.noReferencedRow2;
  if (mayBeStale && choices.mayHaveStaleRows && !form.assumesStale)
    return { ...form, assumesStale: true };
  const isMissed = number === ErrorNumber.keyNotFound && position > ordinaryPosition;
  if (isMissed && missed.length < missedMax) return { ...form, missed: [...missed, position] };
  if (number === ErrorNumber.keyNotFound && choices.hasKeylessRows && form.sql === 'where-needed')
    return { ...form, sql: 'always' };
  // The row is really missing. The applier's own error says so better than that of our statement.
  if (number === noRowDeleted && form.sql !== 'never') return { ...form, sql: 'never' };
  const zone = zones[zones.indexOf(form.zone ?? '') + 1];
  const mayBeZone = number === ErrorNumber.dupEntry && choices.hasHiddenValues;
  return mayBeZone && zone !== undefined ? { ...form, zone } : null;
}

/** Describes the form for the node's log. */
export function carefulFormText({ missed, sql, assumesStale, zone }: CarefulForm): string {
  return [
    'rows in the order of the primary',
    ...(missed.length > 0 ? [`rows left to a cascade: ${missed.length}`] : []),
    ...(sql === 'always' ? ['keyless rows found by SQL'] : []),
    ...(assumesStale ? ['children follow the changed keys of their parents'] : []),
    ...(zone === null ? [] : [`time zone ${zone}`]),
  ].join('; ');
}
