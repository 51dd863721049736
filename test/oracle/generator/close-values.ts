import * as fc from 'fast-check';
import { at, position, weighted } from './choices.ts';
import { familyOf, nullValue, type Value } from './values.ts';

// Rows interact only if their values meet. These values are so few that keys collide, children find
// their parents, and a changed value is often the value of another row.

/** In the expressions, `$` stands for the column. */
interface Neighbourhood {
  readonly literals: readonly string[];
  /** Expressions that lead from a value to one nearby. */
  readonly moves: readonly string[];
  /** Conditions that most of the literals satisfy. */
  readonly conditions: readonly string[];
}

/** A column of this type holds times, most of them with an offset from UTC. */
export const offsetTextType = 'VARCHAR(33)';

const neighbourhoods: readonly (readonly [types: RegExp, Neighbourhood])[] = [
  [
    /^varchar\(33\)/i,
    {
      literals: [
        "'2026-02-28T20:00:00+00:00'",
        "'2026-03-01T23:00:00-03:00'",
        "'2026-03-01 03:00:00.7+02:00'",
        "'2026-03-02 01:00:00'",
      ],
      moves: ["REPLACE($, '+02', '-02')", "REPLACE($, '03-01', '03-02')"],
      conditions: ["$ LIKE '%+%'", "$ > '2026-03'"],
    },
  ],
  [
    /^(?:(?:tiny|small|medium|big)?int|decimal|float|double)/i,
    {
      literals: ['1', '2', '3', '4', '0'],
      moves: ['$ + 1', '$ - 1', '$ + 1', '4 - $', '$ + 5', '-$'],
      conditions: ['$ < 4', '$ > 0', '$ <> 2'],
    },
  ],
  [
    /^\w*(?:char|text)/i,
    {
      literals: ["'a'", "'b'", "'c'", "'A'", "'ä'", "'b '"],
      moves: ['UPPER($)', 'LOWER($)', "CONCAT($, ' ')", "IF($ = 'a', 'b', 'c')"],
      conditions: ["$ <> 'C'", "$ <= 'b'", 'CHAR_LENGTH($) = 1'],
    },
  ],
  [
    /^(?:date|timestamp)/i,
    {
      literals: [
        "'2026-03-01 01:00'",
        "'2026-03-01 23:00'",
        "'2026-03-02 01:00'",
        "'2026-02-28 10:00:00.7'",
      ],
      moves: ['$ + INTERVAL 1 DAY', '$ - INTERVAL 2 HOUR'],
      conditions: ['HOUR($) NOT BETWEEN 11 AND 20', "$ < '2026-03-02 02:00'", 'MONTH($) = 3'],
    },
  ],
  [
    /^json/i,
    {
      literals: ["'[1]'", "'[1.0]'", "'[1, 2]'", "'[]'", `'{"k": "long"}'`],
      moves: ["JSON_SET($, '$.k', 'x')", "JSON_REMOVE($, '$[0]')", 'JSON_ARRAY($)'],
      conditions: ['JSON_LENGTH($) < 2'],
    },
  ],
];

export function neighbourhoodOf(type: string): Neighbourhood {
  const listed = neighbourhoods.find(([types]) => types.test(type))?.[1];
  const literals = familyOf(type).fitting;
  return listed ?? { literals, moves: literals, conditions: ['$ IS NOT NULL'] };
}

export function literalAt(index: number): Value {
  return ({ type }) => at(neighbourhoodOf(type).literals, index);
}

export const closeValue: fc.Arbitrary<Value> = fc.noShrink(
  weighted(
    [8, position.map(literalAt)],
    [3, fc.constant(literalAt(0))],
    [1, fc.constant(nullValue)],
  ),
);

export const closeRow: fc.Arbitrary<readonly Value[]> = fc.array(closeValue, {
  minLength: 5,
  maxLength: 5,
});
