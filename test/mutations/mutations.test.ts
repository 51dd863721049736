import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { expect, test } from 'vitest';
import { ackQueueFile, roleMachineFile, serverTrustFile } from '../exploration/cores.ts';
import { plantedBugs, redundantRules } from '../exploration/planted-bugs.ts';
import { adminFaultKinds } from '../simulation/node/admin-faults.ts';
import { applierFaultKinds } from '../simulation/node/applier-faults.ts';
import { damageFaultKinds } from '../simulation/node/damage-faults.ts';
import { declaredFaultKinds } from '../simulation/node/declared-faults.ts';
import { directoryFaultKinds } from '../simulation/node/directory-faults.ts';
import { faultKinds, sequenceKinds, stagedKinds } from '../simulation/node/faults.ts';
import { flowFaultKinds } from '../simulation/node/flow-faults.ts';
import { lastCopyFaultKinds } from '../simulation/node/last-copy-faults.ts';
import { memberFaultKinds } from '../simulation/node/member-faults.ts';
import { repairFaultKinds } from '../simulation/node/repair-faults.ts';
import { cloneFaultKinds, snapshotFaultKinds } from '../simulation/node/snapshot-faults.ts';
import { strayFaultKinds } from '../simulation/node/stray-faults.ts';
import { faultKinds as raftFaults } from '../simulation/raft/raft-faults.ts';
import { scenarioOf } from '../simulation/scenarios.ts';
import { type TextEdit, withEdits } from '../support/planted-source.ts';
import { planOf } from './hunt.ts';
import { mutationOf, mutations } from './mutations.ts';
import { replayMutations } from './replay/catalogue.ts';

// Mutations quote source text. These tests check that they still apply as the code changes.

const root = new URL('../../', import.meta.url);
const overrides = { nodeCount: null, faultyMs: null };
const clusterFaults = [
  ...faultKinds,
  ...adminFaultKinds,
  ...sequenceKinds,
  ...stagedKinds,
  ...flowFaultKinds,
  ...directoryFaultKinds,
  ...strayFaultKinds,
  ...applierFaultKinds,
  ...memberFaultKinds,
  ...repairFaultKinds,
  ...damageFaultKinds,
  ...snapshotFaultKinds,
  ...cloneFaultKinds,
  ...declaredFaultKinds,
  ...lastCopyFaultKinds,
];

test.each(mutations)(
  'each text of $id occurs once in its file, and the result can be parsed',
  (mutation) => {
    for (const file of new Set(mutation.edits.map((edit) => edit.file))) {
      expectPlantable(
        file,
        mutation.edits.filter((edit) => edit.file === file),
      );
    }
  },
);

test.each(replayMutations)('the text of $id occurs once in its file', ({ edit }) => {
  expectPlantable(edit.file, [edit]);
});

const editingSource = [...plantedBugs, ...redundantRules].filter(
  ({ roleEdits = [], ackQueueEdits = [], trustEdits = [] }) =>
    roleEdits.length + ackQueueEdits.length + trustEdits.length > 0,
);

test.each(editingSource)(
  'each text that the exploration removes occurs once in its file: $name',
  ({ roleEdits = [], ackQueueEdits = [], trustEdits = [] }) => {
    if (roleEdits.length > 0) expectPlantable(roleMachineFile, roleEdits);
    if (ackQueueEdits.length > 0) expectPlantable(ackQueueFile, ackQueueEdits);
    if (trustEdits.length > 0) expectPlantable(serverTrustFile, trustEdits);
  },
);

function expectPlantable(file: string, edits: readonly TextEdit[]): void {
  const source = readFileSync(new URL(file, root), 'utf8');
  const changed = withEdits(source, edits, file);
  expect(changed).not.toBe(source);
  expect(() => stripTypeScriptTypes(changed)).not.toThrow();
}

test('a text that is missing, or occurs twice, is refused', () => {
  const edit = { find: 'await sync();', replace: '' };
  expect(() => withEdits('nothing of it', [edit], 'a.ts')).toThrow('a.ts has 0 places');
  expect(() => withEdits(edit.find.repeat(2), [edit], 'a.ts')).toThrow('a.ts has 2 places');
});

test('a text is found after its line has been wrapped, indented or commented', () => {
  const edit = { find: 'if (isDue(a, b)) send([a, b]);', replace: 'skip();' };
  const wrapped = `{
    if (
      // Why.
      isDue(a, /* or */ b)
    )
      send([
        a,
        b,
      ]);
  }`;
  expect(withEdits(wrapped, [edit], 'a.ts')).toBe('{\n    skip();\n  }');
  const joined = { find: 'send([\n  a,\n  b, // Why.\n]);', replace: 'skip();' };
  expect(withEdits(edit.find, [joined], 'a.ts')).toBe('if (isDue(a, b)) skip();');
  expect(() => withEdits('if (isDue(a, bb)) send([a, b]);', [edit], 'a.ts')).toThrow('0 places');
});

test('no two mutations have one name', () => {
  const ids = mutations.map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
  expect(() => mutationOf('no-such')).toThrow('no mutation is called "no-such"');
});

test('the emphasis of a mutation is known to its scenario, and appears in its plans', () => {
  for (const mutation of mutations) {
    const { scenario, emphasis } = mutation;
    const plan = planOf(mutation, 1);
    const usual = scenarioOf(scenario).draw(1, overrides);
    const kinds = scenario === 'raft' ? raftFaults : clusterFaults;
    expect(kinds).toEqual(expect.arrayContaining([...(emphasis?.faults?.kinds ?? [])]));
    expect(Object.keys(plan.knobs).toSorted()).toEqual(Object.keys(usual.knobs).toSorted());
    expect(plan.knobs).toMatchObject(emphasis?.knobs ?? {});
    if (emphasis === undefined) expect(plan).toEqual(usual);
  }
});
