import * as fc from 'fast-check';
import type { Catalog, Table } from '../catalog.ts';
import type { Statement } from '../statement.ts';

// A step names no table and no column. It holds positions, which are looked up in whatever exists
// when its turn comes. So a case stays meaningful when shrinking removes some of its steps.

export type Step = (catalog: Catalog) => readonly Statement[];

/** Writes the text of statements; none if the catalog has nothing that they could apply to. */
export type Writer = (catalog: Catalog) => readonly string[];

export type Weighted<Value> = readonly [weight: number, arbitrary: fc.Arbitrary<Value>];

type Arbitraries<Choices> = { [Name in keyof Choices]: fc.Arbitrary<Choices[Name]> };

export const noStep: fc.Arbitrary<Step> = fc.constant(() => []);

export function repeated(count: number, step: fc.Arbitrary<Step>): readonly fc.Arbitrary<Step>[] {
  return Array.from({ length: count }, () => step);
}

/** A position in a list of any length. It shrinks to the first in a single attempt. */
export const position: fc.Arbitrary<number> = fc.constantFrom(
  ...Array.from({ length: 120 }, (_, index) => index),
);

export function at<Item>(list: readonly Item[], drawn: number): Item {
  const item = list[drawn % list.length];
  if (item === undefined) throw new Error('cannot choose from an empty list');
  return item;
}

/** Shrinks towards the first alternative. */
export function weighted<Value>(...alternatives: readonly Weighted<Value>[]): fc.Arbitrary<Value> {
  return fc.oneof(
    { withCrossShrink: true },
    ...alternatives.map(([weight, arbitrary]) => ({ weight, arbitrary })),
  );
}

/** One of the clauses in one of `oneIn` cases, and otherwise the empty string. */
export function sometimes(oneIn: number, ...clauses: readonly string[]): fc.Arbitrary<string> {
  return weighted([oneIn - 1, fc.constant('')], [1, fc.constantFrom(...clauses)]);
}

export function words(...parts: readonly string[]): string {
  return parts.filter((part) => part !== '').join(' ');
}

/** Statements about one of the existing tables. */
export function onTable<Choices extends object>(
  choices: Arbitraries<Choices>,
  write: (table: Table, chosen: Choices, catalog: Catalog) => string | readonly string[],
): fc.Arbitrary<Writer> {
  return fc.tuple(position, fc.record<Choices>(choices)).map(
    ([place, chosen]): Writer =>
      (catalog) =>
        catalog.length === 0 ? [] : [write(at(catalog, place), chosen, catalog)].flat(),
  );
}

/** Statements that do not depend on the tables. */
export function standalone(sql: fc.Arbitrary<string | readonly string[]>): fc.Arbitrary<Writer> {
  return sql.map((text) => () => [text].flat());
}

/** The name at the position, or the next one that is still free. */
export function freeName(
  names: readonly string[],
  place: number,
  taken: readonly { readonly name: string }[],
): string {
  const candidates = names.map((_, offset) => at(names, place + offset));
  return candidates.find((name) => taken.every((one) => one.name !== name)) ?? at(names, place);
}
