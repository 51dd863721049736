import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '../../../../base/bytes.ts';
import { applyStatement } from '../../../../mysql-bridge/formats/schema/apply-statement.ts';
import type { SchemaCatalog } from '../../../../mysql-bridge/formats/schema/catalog.ts';
import { ChangedCatalog } from '../../../../mysql-bridge/formats/schema/changed-catalog.ts';
import {
  readAtOnce,
  readStatement,
} from '../../../../mysql-bridge/formats/schema/read-statement.ts';
import {
  affectsPrograms,
  refusedForms,
} from '../../../../mysql-bridge/formats/schema/refused-forms.ts';
import { allowedCases, refusedCases } from '../../../integration/schema-cases.ts';
import '../../../support/property-seed.ts';

// test/integration/refused-forms.test.ts compares the same cases with the catalog of a real server.

function emptyCatalog(version: number, ignoresCase = false): SchemaCatalog {
  return {
    settings: { version, hasNativeCascades: version < 90_600, ignoresCase, generatesKeys: false },
    table: () => null,
    program: () => null,
    children: () => [],
    triggers: () => [],
  };
}

/** The kinds of the forms that exist after each statement. */
function kindsAfter(statements: readonly string[], base: SchemaCatalog): readonly string[][] {
  const catalog = new ChangedCatalog(base);
  return statements.map((sql) => {
    catalog.absorb(applyStatement(catalog, readAtOnce(sql, 'app')));
    for (const facts of catalog.defined) affectsPrograms(facts, catalog);
    return catalog.changed.flatMap((one) => refusedForms(one, catalog).map(({ kind }) => kind));
  });
}

test.for([80_402, 90_704])('on MySQL %i, only its last statement completes a form', (version) => {
  for (const { kind, statements, until = Infinity } of refusedCases) {
    const kinds = kindsAfter(statements, emptyCatalog(version));
    expect(kinds.slice(0, -1).flat(), statements.join()).toEqual([]);
    expect(kinds.at(-1), statements.join()).toEqual(version < until ? [kind] : []);
  }
  for (const statements of allowedCases)
    expect(kindsAfter(statements, emptyCatalog(version)).flat()).toEqual([]);
});

test('the case of a schema counts only if it does on the server', () => {
  const statements = [
    'CREATE PROCEDURE App.p() ROLLBACK TO s',
    'CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW CALL p',
  ];
  expect(kindsAfter(statements, emptyCatalog(90_704, false)).at(-1)).toHaveLength(0);
  expect(kindsAfter(statements, emptyCatalog(90_704, true)).at(-1)).toHaveLength(1);
});

test('a statement with a syntax error is read without an exception, so MySQL can answer it', async () => {
  const all = [...refusedCases.map(({ statements }) => statements), ...allowedCases];
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat(), fc.nat(5)), { maxLength: 6 });
  await fc.assert(
    fc.property(fc.constantFrom(...all), damage, (statements, cuts) => {
      const words = statements.map((sql) => sql.split(/\s+|(?=[(),;])/));
      for (const [which, at, length] of cuts) {
        const own = words[which % words.length] ?? [];
        own.splice(at % own.length, length, own[which % own.length] ?? '');
      }
      const damaged = words.map((own) => own.join(' '));
      expect(() => kindsAfter(damaged, emptyCatalog(80_402))).not.toThrow();
    }),
    { numRuns: 500 },
  );
});

test('a long program is read in many slices, and to its end', () => {
  const body = `${'UPDATE t SET a = b + 1 WHERE c = 2; '.repeat(3000)} ROLLBACK TO s;`;
  const steps = readStatement({ text: utf8(`CREATE PROCEDURE p() BEGIN ${body} END`), schema: '' });
  let slices = 1;
  let step = steps.next();
  for (; !step.done; step = steps.next()) slices += 1;
  expect(slices).toBeGreaterThan(20);
  expect(step.value.program?.rollsBackToSavepoint).toBe(true);
});
