import { detailOf } from '../../../mysql-bridge/consistency/compare/check-report.ts';
import {
  messageWithoutValues,
  removed,
  statementWithoutValues,
} from '../../../mysql-bridge/formats/sql/without-values.ts';
import { type ClusterStatus, reachedOf } from './node-status.ts';

// Values of rows and the text of statements are kept out of sentences. They have fields of
// their own, which only an administrator gets. This file knows those fields.

/**
 * Where values begin in the sentences of version 0.3.0 and earlier. Such sentences are still
 * stored in the history, and in the reasons for a rebuild.
 */
const olderValueStarts: readonly RegExp[] = [
  /, first at |[:;] the row with |: rows at /,
  /cannot apply [^\s,]*, /,
  /(?:cannot apply \S*|cannot be applied,) error \d+, /,
  /nothing tells what it wrote: /,
];
const olderMessage = /(?<=applier \w+: \d+ |\[Repl\] ).*/s;
/** A restore lists the transaction at which it stopped, also in the proof of a backup. */
const restoreListing = /has not got everything: \S*: \d+ /;

export function sentenceWithoutValues(sentence: string): string {
  return [...olderValueStarts, restoreListing]
    .reduce((text, pattern) => {
      const found = pattern.exec(text);
      return found === null ? text : text.slice(0, found.index + found[0].length) + removed;
    }, sentence)
    .replace(olderMessage, messageWithoutValues);
}

/** Copies a status, the fields of a log line or other JSON. Every field keeps its type. */
export function withoutValues<Json>(json: Json): Json {
  return copyOf(json) as Json;
}

function copyOf(value: unknown): unknown {
  if (typeof value === 'string') return sentenceWithoutValues(value);
  if (Array.isArray(value)) return value.map(copyOf);
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, fieldOf(value, name, field)]),
  );
}

/** A neighbouring field tells a `CheckDifference`, a `Dispute` and an `ApplierFailure` apart. */
function fieldOf(owner: object, name: string, field: unknown): unknown {
  if (name === 'rows' && 'verdict' in owner) return [];
  if (typeof field !== 'string') return copyOf(field);
  if (name === 'keys' || (name === 'detail' && 'ruling' in owner)) return removed;
  if (name === 'statement') return statementWithoutValues(field);
  return name === 'error' && 'number' in owner ? messageWithoutValues(field) : copyOf(field);
}

/** The private fields of a status, as lines for an administrator. */
export function valueLines(cluster: ClusterStatus): readonly string[] {
  return reachedOf(cluster).flatMap(({ node, mysql: { standstill }, verification, check }) => {
    const details = new Map([
      ...(check?.last?.differences ?? []).map((one) => [one.name, detailOf(one)] as const),
      ...(verification?.disputes ?? []).map(({ name, detail }) => [name, detail] as const),
    ]);
    const lines = [...details].map(([name, detail]) => `${node} found in ${name}: ${detail}`);
    if (!standstill) return lines;
    const { statement, gtid, error } = standstill;
    return [...lines, `${node} stopped at ${statement || gtid}: ${error}`];
  });
}
