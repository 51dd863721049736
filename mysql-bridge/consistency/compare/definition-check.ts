import { nameOf, type TableName } from '../../formats/sql/table-sql.ts';
import { changedSince, keptChanging } from './changed-since.ts';
import type { CheckDifference, NotCompared } from './check-report.ts';
import {
  type NamedObject,
  type ObjectDigest,
  objectKey,
  type Rewritten,
} from './compare-protocol.ts';
import type { ComparedViews, NodeAnswer } from './compared-views.ts';
import { type DefinedName, nameKey } from './core/compared-name.ts';
import type { CheckVerdict } from './core/divergence.ts';
import { matchDefinitions } from './core/match-definitions.ts';
import { noMentions } from './core/mentions.ts';

/**
 * Definitions are read outside the read view, at slightly different times on each node. A
 * concurrent change can thus appear as a difference, so they are read up to this many times.
 */
const attemptsMax = 6;

/** A table that is defined alike on all nodes, so that its rows can be compared. */
export interface AlikeTable extends TableName {
  readonly rows: number;
  readonly rewritten: Rewritten;
}

export interface DefinitionFindings {
  readonly differences: readonly CheckDifference[];
  readonly notCompared: readonly NotCompared[];
  readonly tables: readonly AlikeTable[];
}

interface DivergedDefinition {
  readonly object: ObjectDigest;
  readonly verdict: CheckVerdict;
  /** The digests of all nodes. */
  readonly texts: string;
  readonly doubt: string | null;
  /** Those on any node. */
  readonly dependencies: NamedObject['dependencies'];
  readonly seenAt: readonly number[];
}

/**
 * Compares the definitions of these objects. A difference counts only if it is the same after all
 * nodes have caught up to new views, and no statement can have changed the object in between.
 */
export async function compareDefinitions(options: {
  readonly views: ComparedViews;
  readonly names: readonly DefinedName[];
  /** Tables count as rewritten unless their servers know that they were not, after this index. */
  readonly statementsAfter?: number | undefined;
  readonly signal: AbortSignal;
}): Promise<DefinitionFindings> {
  const { views, signal } = options;
  let earlier: ReadonlyMap<string, DivergedDefinition> = new Map();
  let answers: Answers = [];
  let { names } = options;
  for (let attempt = 1; ; attempt += 1) {
    signal.throwIfAborted();
    const fresh = await views.withRetries(() => readAll(views, { ...options, names }));
    answers = updated(answers, fresh, names);
    const objects = allObjects(answers);
    const diverged = divergedDefinitions(answers, objects, views);
    const repeated = new Map(
      [...diverged].flatMap(([id, one]) => {
        const before = earlier.get(id);
        const isSame = before?.texts === one.texts;
        return isSame ? [[id, { ...one, seenAt: [...before.seenAt, ...one.seenAt] }]] : [];
      }),
    );
    const confirmed = await withoutChanged(repeated, views);
    if (confirmed.size === diverged.size || attempt === attemptsMax) {
      return findings({ answers, objects, diverged, confirmed });
    }
    earlier = diverged;
    const open = new Set([...diverged.values()].map(({ object }) => nameKey(object)));
    names = names.filter((name) => open.has(nameKey(name)));
    await views.renew();
  }
}

/** A definition that changes back and forth can differ in the same way in two reads by chance. */
async function withoutChanged(
  repeated: ReadonlyMap<string, DivergedDefinition>,
  views: ComparedViews,
): Promise<ReadonlyMap<string, DivergedDefinition>> {
  if (repeated.size === 0) return repeated;
  const all = [...repeated.values()];
  const after = Math.min(...all.flatMap(({ seenAt }) => seenAt));
  const named = ({ object, dependencies }: DivergedDefinition): NamedObject => ({
    kind: object.kind,
    name: nameOf(object),
    dependencies,
  });
  const isChanged = await views.withRetries(() => changedSince(views, after, all.map(named)));
  return new Map([...repeated].filter(([, one]) => !isChanged(named(one))));
}

type Answers = readonly NodeAnswer<'objects'>[];

async function readAll(
  views: ComparedViews,
  { names, statementsAfter }: Parameters<typeof compareDefinitions>[0],
): Promise<Answers> {
  const wanted = names.flatMap(({ schema, name }) => (schema === '' ? [] : { schema, name }));
  const accounts = names.filter(({ schema }) => schema === '');
  const request = { wanted, statementsAfter, hasLibraries: views.hasLibraries };
  const parts = [
    ...(wanted.length > 0 ? await views.askAll('objects', request) : []),
    ...(accounts.length > 0 ? await readAccounts(views, accounts) : []),
  ];
  return [...Map.groupBy(parts, ({ node }) => node)].map(([node, own]) => ({
    node,
    answer: { objects: own.flatMap(({ answer }) => answer.objects) },
  }));
}

/** Nodes answer with all accounts of the same users. */
async function readAccounts(
  views: ComparedViews,
  wanted: readonly DefinedName[],
): Promise<Answers> {
  const users = wanted.flatMap(({ user }) => user ?? []);
  const mentions = { ...noMentions, hasAccounts: true, accounts: { users, granted: [] } };
  const names = new Set(wanted.map(({ name }) => name));
  const answers = await views.askAll('objects', { wanted: [], mentions });
  return answers.map(({ node, answer }) => ({
    node,
    answer: { objects: answer.objects.filter(({ name }) => names.has(name)) },
  }));
}

/** The earlier answers, in which the objects with these names are replaced. */
function updated(earlier: Answers, fresh: Answers, names: readonly TableName[]): Answers {
  const replaced = new Set(names.map(nameKey));
  return fresh.map(({ node, answer }) => {
    const before = earlier.find((one) => one.node === node)?.answer.objects ?? [];
    const kept = before.filter((object) => !replaced.has(nameKey(object)));
    return { node, answer: { objects: [...kept, ...answer.objects] } };
  });
}

function allObjects(answers: Answers): ReadonlyMap<string, ObjectDigest> {
  const all = answers.flatMap(({ answer }) => answer.objects);
  return new Map(all.map((object) => [objectKey(object), object]));
}

function divergedDefinitions(
  answers: Answers,
  objects: ReadonlyMap<string, ObjectDigest>,
  views: ComparedViews,
): ReadonlyMap<string, DivergedDefinition> {
  const known = answers.map(({ node, answer }) => ({
    node,
    digests: new Map(answer.objects.map((object) => [objectKey(object), object])),
  }));
  const diverged = new Map<string, DivergedDefinition>();
  for (const [id, object] of objects) {
    const all = known.map(({ digests }) => digests.get(id));
    const { texts, doubt } = matchDefinitions(all);
    const each = known.map(({ node }, at) => ({ node, text: texts[at] ?? '' }));
    const verdict = views.classify(each);
    if (verdict.kind === 'equal' && each[0]?.text !== 'unread') continue;
    diverged.set(id, {
      object,
      verdict,
      doubt,
      dependencies: dependenciesOnAny(all.filter((one) => one !== undefined)),
      texts: JSON.stringify(each),
      seenAt: [views.index],
    });
  }
  return diverged;
}

function dependenciesOnAny(digests: readonly ObjectDigest[]): NamedObject['dependencies'] {
  if (digests.some(({ dependencies }) => dependencies === undefined)) return undefined;
  const all = digests.flatMap(({ dependencies = [] }) => dependencies);
  return [...new Map(all.map((one) => [nameKey(one), one])).values()];
}

function findings(facts: {
  readonly answers: Answers;
  readonly objects: ReadonlyMap<string, ObjectDigest>;
  readonly diverged: ReadonlyMap<string, DivergedDefinition>;
  readonly confirmed: ReadonlyMap<string, DivergedDefinition>;
}): DefinitionFindings {
  const { answers, objects, diverged, confirmed } = facts;
  const differences: CheckDifference[] = [];
  const notCompared: NotCompared[] = [];
  for (const [id, { object, verdict, texts, doubt, dependencies, seenAt }] of diverged) {
    const name = nameOf(object);
    if (texts.includes('"unread"')) {
      const reason = reasonOf(answers, id) ?? 'its definition could not be read';
      notCompared.push({ name, node: null, reason });
    } else if (!confirmed.has(id) || verdict.kind === 'equal') {
      notCompared.push({ name, node: null, reason: keptChanging });
    } else if (doubt !== null) {
      notCompared.push({ name, node: null, reason: doubt });
    } else {
      const indexes = confirmed.get(id)?.seenAt ?? seenAt;
      const what = 'definition';
      differences.push({
        kind: object.kind,
        name,
        ...(object.kind === 'table' && { table: { schema: object.schema, name: object.name } }),
        what,
        keys: null,
        verdict: verdict.kind,
        odd: verdict.odd,
        seenAt: indexes,
        ...(dependencies && { dependencies }),
      });
    }
  }
  const each = Map.groupBy(
    answers.flatMap(({ answer }) => answer.objects),
    objectKey,
  );
  const tables = [...objects]
    .filter(([id, { kind }]) => kind === 'table' && !diverged.has(id))
    .map(([id, { schema, name, rows = 0 }]) => {
      return { schema, name, rows, rewritten: rewrittenOnAny(each.get(id) ?? []) };
    });
  return { differences, notCompared, tables };
}

/** A server that has just started does not know, and then the others decide. */
function rewrittenOnAny(table: readonly ObjectDigest[]): Rewritten {
  const known = table.flatMap(({ rewritten }) => (rewritten === undefined ? [] : [rewritten]));
  return known.length === 0 || known.includes('all') ? 'all' : [...new Set(known.flat())];
}

function reasonOf(answers: Answers, id: string): string | undefined {
  return answers
    .flatMap(({ answer }) => answer.objects)
    .find((object) => object.digest === null && objectKey(object) === id)?.reason;
}
